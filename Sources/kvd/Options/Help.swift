// SPDX-License-Identifier: Apache-2.0

/// The text of `kvd --help`.
enum Help {
    static let text = """
        kvd \(KVD.version) - a strongly consistent, Redis-compatible key-value store

        Usage:
          kvd --id N --data-dir DIR --initial-cluster ID=HOST:PORT,... [options]
              Run one of the initial members of a cluster.
          kvd --data-dir DIR --join HOST:PORT,... [options]
              Join an existing cluster as a new member. If an unreachable member has
              the same peer address, this one replaces it.
          kvd local-cluster [--nodes 3] [--data-dir .kvd] [--client-port 6379]
                            [--peer-port 7379] [--http-port 8080] [--io-threads auto]
                            [--groups 1] [--replicas 3] [--proxy-port 6479]
                            [--resident-memory BYTES] [--value-cache BYTES]
                            [TLS options]
              Run a cluster on this machine to try kvd. Node i uses port + i - 1.
              Ctrl-C stops the cluster and keeps its data. Takes only these flags,
              and ignores KVD_ variables and config files.
          kvd recover --data-dir DIR [--yes] [--resident-memory BYTES]
              Start a new cluster from one member's data after a majority is lost for
              good. Shows what may be lost and asks first, unless you pass --yes.

        Cluster options:
          --id N                      This member's ID, from 1 to 65535.
          --data-dir DIR              Data directory. Created if it is missing.
          --initial-cluster LIST      IDs and peer addresses of all initial members,
                                      such as 1=a:7379,2=b:7379,3=c:7379. Sets the
                                      membership only at the first start.
          --join HOST:PORT,...        Peer addresses of existing members. Sets the
                                      membership only at the first start.
          --join-user NAME            ACL user for --join, with the password in
                                      --password-file (default: default).
          --election-timeout MS       Time without a leader before an election starts.
                                      Raise it on slow machines or networks. Use the
                                      same value on all members (default: 300).
          --leases                    Let the leader answer reads without a round trip.
                                      Set it on all members, and only if
                                      each member's clock runs within 1% of real time.
          --clock-jump-limit DAYS     When the whole cluster starts, refuse to move
                                      cluster time forward by more than DAYS. Without
                                      this option, a jump of more than 7 days happens
                                      only if the wall clocks of a majority of the
                                      voting members agree.

        Sharding options:
          --groups N                  Spread the keys over N Raft groups, as Redis
                                      Cluster does. Applies only to a new cluster
                                      (default: 1, which is not sharded).
          --replicas N                Nodes that hold each of those groups (default: 3).
          --zone NAME                 This node's failure zone. The replicas of a group
                                      are placed in different zones.
          --proxy-address HOST:PORT   Listen here for clients that know nothing of
                                      slots, and forward their commands (default: off).
          --proxy-order ORDER         connection: a pipeline on the proxy port runs in
                                      order (default). key: only the commands for each
                                      key do, so that no group waits for another.
          --group-threads N|auto      Threads that run the groups, at least 2. auto is
                                      the usable cores, at most 16 (default).
          --replace-after TIME|off    Rebuild the replicas of a node on other nodes
                                      once it has been down so long (default: 10m).
          --auto-rebalance on|off     Keep replicas, data and load spread evenly,
                                      without kvcli rebalance (default: off).

        Network options:
          --peer-address HOST:PORT    Listen here for other members (default: this
                                      member's entry in --initial-cluster, or
                                      127.0.0.1:7379 with --join).
          --client-address HOST:PORT  Listen here for Redis clients (default:
                                      127.0.0.1:6379).
          --unix-socket PATH          Listen at this Unix socket too. It behaves like
                                      the proxy port, without TLS (default: off).
          --unix-socket-mode MODE     Its permissions, in octal (default: 600).
          --http-address HOST:PORT    Listen here for the HTTP API, dashboard and
                                      metrics (default: 127.0.0.1:8080, or a free port
                                      if that one is in use).
          --advertise-peer-address HOST:PORT
                                      Peer address to announce, if it differs from the
                                      one that the member listens on.
          --advertise-client-address HOST:PORT
                                      Client address to announce.
          --advertise-http-address HOST:PORT
                                      HTTP address to announce.
          --sentinel-address HOST:PORT|off
                                      Second client port, on which followers report the
                                      replica role (default: client port + 20000).
          --advertise-sentinel-address HOST:PORT
                                      Address of that port to announce. Set it together
                                      with --advertise-client-address.
          --http-names NAME,...       Host names to accept in HTTP requests, besides IP
                                      addresses and localhost.

        Security options:
          --cluster-secret-file FILE  Secret that authenticates members to each other.
                                      All members need the same one.
          --other-cluster-secret-file FILE
                                      Also accept this secret from peers (for secret
                                      rotation).
          --password-file FILE        Password of the default user (AUTH), until an ACL
                                      command changes it.
          --insecure                  Allow listening on other than loopback addresses
                                      without authentication.

        TLS options:
          --tls-cert-file FILE        This member's certificate (PEM). Turns on TLS for
                                      all ports. TLS files are reloaded on change.
          --tls-key-file FILE         The certificate's private key (PEM).
          --tls-ca-cert-file FILE     CA certificates for verifying members and clients.
          --tls-crl-file FILE         Certificate revocation lists.
          --tls-auth-clients yes|no|optional
                                      Require client certificates (default: no).
          --tls-optional              Also allow connections without TLS, while you move
                                      a running cluster to TLS.

        Limit options:
          --max-memory BYTES          Refuse writes that add data beyond this size. The
                                      smallest value among the members is the cluster's
                                      limit (default: no limit).
          --max-memory-policy POLICY  Keys to evict at that limit: noeviction,
                                      volatile-ttl, or volatile- or allkeys- followed by
                                      lru, lfu, lrm or random. Use the same value on all
                                      members (default: noeviction).
          --resident-memory BYTES     Keep the process below this size, at least 64mb,
                                      by moving cold values to disk. Keys may take half
                                      of it (default: all data stays in memory).
          --value-cache BYTES         With --resident-memory, the most memory for
                                      values (default: all that is free).
          --evict-at-key-limit        With --resident-memory, evict keys by
                                      --max-memory-policy when they take half of it,
                                      instead of refusing new keys.
          --max-clients N             Maximum number of clients (default: 10000).
          --client-scope SCOPE        Whose clients CLIENT LIST and PUBSUB describe:
                                      member or cluster. Use cluster behind a load
                                      balancer (default: member).
          --io-threads N|auto         Threads for client connections, 0 to 64; 0 serves
                                      them on the thread that applies the log. auto is
                                      the usable cores minus 2, at most 6 (default).
          --client-memory BYTES       Memory for pending commands and replies of all
                                      clients (default: 256mb, or an eighth of
                                      --resident-memory if that is less).
          --snapshot-log BYTES        Take a snapshot when the log exceeds both this
                                      size and the last snapshot (default: 32mb to
                                      512mb, depending on data size and free space).

        Another region:
          --standby-of LIST           Make a new cluster a standby of the primary with
                                      these client addresses: HOST:PORT,...
          --standby-user NAME         The user for the other cluster. It needs only
                                      +kv.ship (default: default).
          --standby-password-file FILE
                                      That user's password.
          --standby-ca-cert-file FILE The other cluster's CA (default: this member's
                                      own TLS files).

        Continuous backup:
          --archive URL               Copy the log and snapshots to file:///DIR or
                                      s3://BUCKET/PREFIX. Set it on every member.
          --archive-endpoint URL      The S3 server (default: $AWS_ENDPOINT_URL or AWS).
          --archive-region NAME       The bucket's region (default: $AWS_REGION).
          --archive-credentials-file FILE
                                      An AWS credentials file (default: the keys, web
                                      identity or container credentials in the $AWS_
                                      variables, or ~/.aws/credentials).
          --archive-ca-cert-file FILE The S3 server's CA (default: the system's CAs).
          --archive-proxy URL         An HTTP proxy for S3 and STS, or env for the one
                                      in $HTTPS_PROXY or $HTTP_PROXY (default: none).
          --archive-sse ALGORITHM     Server-side encryption: AES256, aws:kms or
                                      aws:kms:dsse (default: that of the bucket).
          --archive-sse-kms-key-id KEY
                                      The KMS key. It implies aws:kms.
          --archive-upload-interval DURATION
                                      Upload new writes this often (default: 500ms).
          --archive-retention DURATION
                                      How far back you can restore (default: 7d).
          --archive-snapshot-interval DURATION
                                      Archive a snapshot this often (default: 1d).
          --archive-verify-interval DURATION
                                      The pause between checks of all archived objects,
                                      or off (default: 1d).

        Parameters of CONFIG SET:
          --timeout SECONDS           Disconnect idle clients, unless 0 (default: 0).
          --notify-keyspace-events FLAGS
                                      The keyspace notifications to send, as in Redis.
          --slowlog-log-slower-than MICROSECONDS
                                      The slow log's threshold (default: 10000).
          --slowlog-max-len N         Entries in the slow log (default: 128).
          --latency-monitor-threshold MS
                                      Record latency spikes from this duration on; 0
                                      records none (default: 0).
          --latency-tracking yes|no   Keep latency histograms (default: yes).
          --latency-tracking-info-percentiles LIST
                                      For INFO latencystats (default: 50 99 99.9).
          --proto-max-bulk-len SIZE   The largest argument that clients may send, from
                                      1mb to the default of 512mb.
          --acllog-max-len N          Entries in ACL LOG (default: 128).
          --maxmemory-samples N       No effect; accepted as in Redis (default: 5).
          --maxmemory-eviction-tenacity N
                                      No effect; accepted as in Redis (default: 10).
          --lfu-log-factor N          No effect; accepted as in Redis (default: 10).
          --lfu-decay-time MINUTES    No effect; accepted as in Redis (default: 1).
          --script-max-steps N        Set the cluster's step limit for one script
                                      (default: 2000000000).
          --script-max-memory BYTES   Set the cluster's memory limit for one script
                                      (default: 1gi, or less on small members).

        Other options:
          --max-retained-log BYTES    Limit the log that is kept for an archive, a
                                      standby or a merge (default and at most: half of
                                      the free disk space).
          --scrub-interval DURATION   Verify and repair all files this often; off does
                                      so only for kvcli check disk (default: 7d).
          --scrub-rate BYTES          Bytes per second that this reads (default: 8mb).
          --config FILE               Read options from a file of "name = value" lines.
          --log-level LEVEL           debug, info, warning or error (default: info).
          --log-format FORMAT         text or json (default: text). Logs go to standard
                                      error.
          --version                   Print the version.
          --help                      Print this help.

        Configuration:
          Each option is also an environment variable (KVD_DATA_DIR) and a line in the
          config file (data-dir = DIR). Flags override the environment, which overrides
          the file. Sizes take k, m, g (powers of 1000) and kb, mb, gb or ki, mi, gi
          (powers of 1024). Durations take ms, s, m, h and d. Port 0 picks a free port.
          A member prints "kvd ready" and its addresses on standard output.

        Signals:
          SIGTERM, SIGINT  Transfer leadership, finish pending commands and exit.
          SIGHUP           Reload max-memory and its policy, max-clients, the password,
                           leases, the log options, the parameters of CONFIG SET and
                           the TLS files. Other changes need a restart.

        Exit codes:
          0  Stopped cleanly.
          1  Failure, such as a port in use or a failed DNS lookup.
          2  Invalid configuration.
          3  Unusable data directory: locked, damaged, a copy, or another member's.

        """
}
