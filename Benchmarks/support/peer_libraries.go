// SPDX-License-Identifier: Apache-2.0

// Does the same as library_speed.swift. Arguments: hashicorp|etcd, the number of callers, and the milliseconds to run.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	hashicorp "github.com/hashicorp/raft"
	etcd "go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type counter struct{ count int }

func (c *counter) Apply(*hashicorp.Log) interface{}         { c.count++; return c.count }
func (c *counter) Snapshot() (hashicorp.FSMSnapshot, error) { return nil, errors.New("unused") }
func (c *counter) Restore(io.ReadCloser) error              { return errors.New("unused") }

func startHashicorp() func(int) {
	var members hashicorp.Configuration
	var transports []*hashicorp.InmemTransport
	for i := 0; i < 3; i++ {
		address, transport := hashicorp.NewInmemTransportWithTimeout("", 5*time.Second)
		members.Servers = append(members.Servers, hashicorp.Server{ID: hashicorp.ServerID(address), Address: address})
		transports = append(transports, transport)
	}
	var nodes []*hashicorp.Raft
	for i, transport := range transports {
		for _, other := range transports {
			transport.Connect(other.LocalAddr(), other)
		}
		config := hashicorp.DefaultConfig()
		config.LocalID, config.LogOutput = members.Servers[i].ID, io.Discard
		store, snapshots := hashicorp.NewInmemStore(), hashicorp.NewInmemSnapshotStore()
		check(hashicorp.BootstrapCluster(config, store, store, snapshots, transport, members))
		node, err := hashicorp.NewRaft(config, &counter{}, store, store, snapshots, transport)
		check(err)
		nodes = append(nodes, node)
	}
	for i := 0; ; i++ {
		if leader := nodes[i%3]; leader.State() == hashicorp.Leader {
			return func(int) { check(leader.Apply(nil, 0).Error()) }
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// etcd's library is only a core. This driver batches proposals, and does not serialize messages.
// A command is its caller's number.
func startEtcd(callers int) func(int) {
	etcd.SetLogger(&etcd.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	done := make([]chan bool, callers)
	for i := range done {
		done[i] = make(chan bool, 1)
	}
	proposals, elected := make(chan raftpb.Entry, callers), make(chan bool)
	var inboxes [3]chan raftpb.Message
	for i := range inboxes {
		inboxes[i] = make(chan raftpb.Message, 4096)
	}
	for i := range inboxes {
		store := etcd.NewMemoryStorage()
		members := raftpb.ConfState{Voters: []uint64{1, 2, 3}}
		check(store.ApplySnapshot(raftpb.Snapshot{Metadata: raftpb.SnapshotMetadata{ConfState: members, Index: 1, Term: 1}}))
		check(store.SetHardState(raftpb.HardState{Term: 1, Commit: 1}))
		node, err := etcd.NewRawNode(&etcd.Config{
			ID: uint64(i + 1), ElectionTick: 50, HeartbeatTick: 1, Storage: store, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
		})
		check(err)
		var own chan raftpb.Entry
		if i == 0 {
			own = proposals
			check(node.Campaign())
		}
		go func(inbox chan raftpb.Message) {
			ticks := time.Tick(100 * time.Millisecond)
			for {
				select {
				case <-ticks:
					node.Tick()
				case message := <-inbox:
					check(node.Step(message))
				case entry := <-own:
					entries := []raftpb.Entry{entry}
					for len(own) > 0 {
						entries = append(entries, <-own)
					}
					check(node.Step(raftpb.Message{Type: raftpb.MsgProp, From: 1, Entries: entries}))
				}
				for len(inbox) > 0 {
					check(node.Step(<-inbox))
				}
				for node.HasReady() {
					ready := node.Ready()
					check(store.Append(ready.Entries))
					for _, message := range ready.Messages {
						inboxes[message.To-1] <- message
					}
					for _, entry := range ready.CommittedEntries {
						if own != nil && len(entry.Data) == 0 {
							close(elected)
						} else if own != nil {
							done[binary.LittleEndian.Uint32(entry.Data)] <- true
						}
					}
					node.Advance(ready)
				}
			}
		}(inboxes[i])
	}
	<-elected
	return func(caller int) {
		proposals <- raftpb.Entry{Data: binary.LittleEndian.AppendUint32(nil, uint32(caller))}
		<-done[caller]
	}
}

func cpuMicroseconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
}

func main() {
	callers, _ := strconv.Atoi(os.Args[2])
	milliseconds, _ := strconv.Atoi(os.Args[3])
	var propose func(int)
	if os.Args[1] == "etcd" {
		propose = startEtcd(callers)
	} else {
		propose = startHashicorp()
	}
	propose(0)
	var total atomic.Int64
	var running sync.WaitGroup
	start, cpu := time.Now(), cpuMicroseconds()
	for caller := 0; caller < callers; caller++ {
		running.Add(1)
		go func(caller int) {
			defer running.Done()
			for time.Since(start).Milliseconds() < int64(milliseconds) {
				for i := 0; i < 8; i++ {
					propose(caller)
				}
				total.Add(8)
			}
		}(caller)
	}
	running.Wait()
	count := float64(total.Load())
	fmt.Println(count/time.Since(start).Seconds(), (cpuMicroseconds()-cpu)/count)
}
