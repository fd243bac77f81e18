// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A part of the replicated behavior, and the machine version that introduces it.
///
/// A log replays to the same state in every later release, so a feature's version never changes.
package enum StoreFeature: Sendable {
    case strings
    case databases, transactions, pubSub, scanAndGetDel
    /// Hashes, lists, sets and sorted sets, and the string and key commands that came with them.
    case collections
    case scripts
    /// A secret hash key determines the positions of keys in the tables.
    case secretPlacement
    /// `SORT`, `SETBIT`, `MEMORY`, the `…MPOP` commands and the options of `EXPIRE`.
    case redis7Commands
    case streams, bitmaps, hyperLogLogs, geo
    case users
    case functions
    /// A limit on data that is recorded in the log.
    case dataLimit
    /// Commands and scripts are charged for all their work, and pause within it.
    case boundedWork
    /// Watchers are told of each changed key once, and of no other key.
    case exactChanges
    /// The read counters and the lag of consumer groups are those of Redis.
    case streamCounterFixes
    case plainErrorTexts
    /// A limit on data for each member.
    case memberLimits
    /// `MEMORY USAGE` estimates real memory in scripts and transactions too.
    case memoryEstimates
    /// The new commands, the new options of older commands, and the replies of Redis 8.8 and Valkey 9.1.
    case redis8Commands, redis8Options, redis8Replies
    /// The Lua libraries, conversions and ACL subcommands of Redis 8.8 and Valkey 9.1.
    case redis8Scripting
    /// Small hashes keep the order in which their fields were added.
    case hashInsertionOrder
    /// Small sets of integers are returned in ascending order.
    case sortedIntegerSets
    /// A consumer counts as active only when it gets an entry.
    case consumerActivity
    case eviction
    case sharding
    /// A limit on the memory of keys for each member.
    case keyLimit
    /// Infinite scores, very large increments and special stream ids have the results that they have in Redis.
    case boundaryFixes
    /// Compiling a script is charged by its tokens and upvalues.
    case boundedCompilation
    /// The repair of a group, backup barriers, stamped routes, and the votes of replicas.
    ///
    /// Once the directory has it, all nodes also understand the messages of node protocol 2.
    case selfHealing
    /// Members send each other single values.
    case valueRepair
    /// The commands that are new in release 0.3.0.
    case release3Commands
    /// JSON documents, also in the payload of `RESTORE`.
    case json
    /// Indexes and the `FT.*` commands.
    case search
    /// Transactions across groups, routes for several slots, and the chains that keep a connection's order.
    case crossGroupTransactions
    /// Log shipping, standbys, and the order stamps of a sharded cluster.
    case regions
    /// Groups end sessions, count receivers and delete an index's keys, and the directory heals its voters.
    case shardedGuarantees
    /// A script that reaches a limit of kvd is undone, together with its transaction.
    case scriptRollback
    /// The limits of scripts are settings, and commands are charged by their measured cost.
    case scriptSettings
    /// Large values stay in their groups during reads and transactions across groups.
    case remoteCalls
    /// Replicas tell each other how much of their log an archive, a standby or a merge needs.
    case logHolds
    /// Scan cursors stay below 2^53.
    case shortCursors
    /// Locks that keep the order of a pipeline across groups.
    case pipelineLocks
    /// Nodes report their memory to each other. An entry can have its own limit on data, and staged keys count against none.
    case nodeMemory
    /// The log records subscriptions and polling consumers, so that every member knows of them.
    case clusterWideClients
    /// The home group of a transaction can publish to the shard channels of the other groups.
    case forwardedShardMessages
    /// The commands that are new in release 0.4.0, and the replies and notifications that it corrects.
    case release4Commands, release4Replies
    /// Databases 1 to 15 in a sharded cluster, and transactions that lock whole databases.
    case shardedDatabases
    /// A transaction across groups is refused if the reply of a write would be dropped, and can depend on lengths.
    case transactionBatches
    /// Unicode text in indexes, the query features of release 0.4.0, and aggregations within each group.
    case release4Search
    /// The JSON paths and replies that release 0.4.0 adds or corrects.
    case release4JSON
    case bloomFilters
    /// The cluster map records which data directory belongs to an initial member.
    case replicaTags
    /// Corrections of the clock, moves and transactions across groups keep the remaining length of every TTL.
    case steadyTTLs
    /// A read that meets a limit undoes a transaction across groups.
    case readTrials
    /// New groups start in the directory's version, and a standby is sharded in its own version.
    case groupVersions
    /// The commands that are new in release 0.5.0.
    case release5Commands
    /// Each command has its own time in microseconds and its own random draws, wherever its log entry begins and ends.
    case independentCommands
    /// Every limit of kvd undoes the script or transaction that meets it, and a prepared transaction always commits.
    case atomicLimits
    /// Faster algorithms change the steps of HyperLogLog and geospatial commands, `SORT`, `ZINTERCARD` and `DUMP`.
    case revisedSteps
    /// Swapping databases gives their keys new revisions.
    case swapRevisions
    /// Scripts from `SCRIPT LOAD` are never evicted.
    case keptScripts
    /// A function finds its library as `FUNCTION LOAD` has left it, so the library's text need not run for each call.
    case loadedLibraries
    /// The LFU and random eviction policies.
    case allEvictionPolicies
    /// Values of up to 512 MiB.
    case largeValues
    /// A move sends large strings, long elements and hashes with field TTLs in parts.
    case slicedMoves

    /// The machine versions that this program can run.
    static var supportedVersions: ClosedRange<MachineVersion> { .first...release5Commands.version }

    package var version: MachineVersion { MachineVersion(versionNumber) }

    @inline(__always)
    var versionNumber: UInt32 {
        switch self {
        case .strings: 1
        case .databases, .transactions, .pubSub, .scanAndGetDel: 2
        case .collections: 3
        case .scripts, .secretPlacement, .redis7Commands: 4
        case .streams, .bitmaps, .hyperLogLogs, .geo: 5
        case .users: 6
        case .functions: 7
        case .dataLimit: 8
        case .boundedWork, .exactChanges, .streamCounterFixes, .plainErrorTexts, .memberLimits: 9
        case .memoryEstimates: 10
        case .redis8Commands, .redis8Options, .redis8Replies, .redis8Scripting, .hashInsertionOrder,
            .sortedIntegerSets, .consumerActivity, .eviction:
            11
        case .sharding: 12
        case .keyLimit: 13
        case .boundaryFixes, .boundedCompilation: 14
        case .selfHealing, .valueRepair, .release3Commands, .json, .search, .crossGroupTransactions,
            .regions:
            15
        case .forwardedShardMessages, .shardedGuarantees,
            .scriptRollback, .scriptSettings, .pipelineLocks, .shortCursors, .clusterWideClients,
            .release4Commands, .release4Replies, .nodeMemory, .transactionBatches,
            .shardedDatabases, .release4Search, .release4JSON, .bloomFilters, .replicaTags,
            .remoteCalls, .logHolds:
            16
        case .revisedSteps: 17
        case .slicedMoves: 17
        case .loadedLibraries: 17
        case .steadyTTLs, .readTrials, .groupVersions, .release5Commands, .independentCommands,
            .atomicLimits, .swapRevisions, .keptScripts, .allEvictionPolicies, .largeValues:
            17
        }
    }
}
