// The load of "-work mixed", which "plinth bench slow-disk" runs. It makes puts, linearizable gets and lease renewals,
// each at -rate, whether or not earlier calls have ended. At each endpoint, it also watches its own puts, and keeps a
// lease of 5 s alive. Calls are timed from when they were due, and events from when their put was due.
//
// After "started", it prints a line each for puts, gets, events and renewals: the name, how many were due, how many of
// those were slow or failed, how many failed, and the longest time in milliseconds. The last line has the number of
// leases that ended, and of watches that had to reconnect.

package main

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

const (
	keptLeaseSeconds = 5

	// The pause before a watch that has ended is created again.
	rewatchPause = 25 * time.Millisecond
)

// Counts the calls or events that arrive by their deadline. All others have failed.
type tally struct {
	sync.Mutex
	served, fast int
	longest      time.Duration
}

func (t *tally) addServed(due time.Time) {
	took := time.Since(due)
	t.Lock()
	defer t.Unlock()
	if took <= *deadline {
		t.served++
		t.longest = max(t.longest, took)
		if took <= *slow {
			t.fast++
		}
	}
}

func (t *tally) isComplete(due int) bool {
	t.Lock()
	defer t.Unlock()
	return t.served == due
}

func (t *tally) print(name string, due int) {
	t.Lock()
	defer t.Unlock()
	longest := t.longest
	if t.served < due {
		longest = *deadline
	}
	fmt.Printf("%s %d %d %d %.4f\n", name, due, due-t.fast, due-t.served, longest.Seconds()*1000)
}

type mixedLoad struct {
	client                       *etcd.Client
	start                        atomic.Pointer[time.Time]
	puts, gets, events, renewals tally
	endedLeases                  atomic.Int64
	reconnectedWatches           atomic.Int64
}

// The key of a context's value, a function that is called for each stream that is opened with that context.
type onStreamKey struct{}

// The client replaces a broken stream without telling its caller, so only an interceptor sees that.
func reportStreams(ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn, method string,
	open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	if onStream, isSet := ctx.Value(onStreamKey{}).(func()); isSet {
		onStream()
	}
	return open(ctx, description, connection, method, options...)
}

func (m *mixedLoad) dueTime(number int) time.Time {
	return m.start.Load().Add(time.Duration(number) * time.Second / time.Duration(*rate))
}

// Opens one stream to each endpoint. The client chooses the endpoint, so this closes a stream whose member has one
// already. The function open returns the member's ID, and what to do with the stream if it stays.
func (m *mixedLoad) atEachMember(open func(ctx context.Context) (member uint64, use func())) {
	closers := map[uint64]context.CancelFunc{}
	for len(closers) < len(m.client.Endpoints()) {
		ctx, cancel := context.WithCancel(context.Background())
		member, use := open(ctx)
		if closers[member] != nil {
			cancel()
			continue
		}
		closers[member] = cancel
		go use()
	}
}

// Like an API server's watch, this one requires a leader. If it ends, it is created again after its last event.
func (m *mixedLoad) watch(ctx context.Context) (uint64, func()) {
	var reconnected sync.Once
	ctx = context.WithValue(etcd.WithRequireLeader(ctx), onStreamKey{}, func() {
		if m.start.Load() != nil {
			reconnected.Do(func() { m.reconnectedWatches.Add(1) })
		}
	})
	responses := etcd.NewWatcher(m.client).Watch(ctx, *prefix, etcd.WithPrefix(), etcd.WithCreatedNotify())
	created := <-responses
	if !created.Created {
		log.Fatalf("cannot watch: %v", created.Err())
	}
	return created.Header.MemberId, func() {
		revision := created.Header.Revision
		for {
			for response := range responses {
				for _, event := range response.Events {
					revision = event.Kv.ModRevision
					m.addEvent(string(event.Kv.Key))
				}
			}
			time.Sleep(rewatchPause)
			responses = etcd.NewWatcher(m.client).Watch(ctx, *prefix, etcd.WithPrefix(), etcd.WithRev(revision+1))
		}
	}
}

func (m *mixedLoad) addEvent(key string) {
	number, err := strconv.Atoi(strings.TrimPrefix(key, *prefix))
	if err != nil || m.start.Load() == nil {
		log.Fatalf("another client has written %s", key)
	}
	m.events.addServed(m.dueTime(number))
}

func (m *mixedLoad) grant(seconds int64) etcd.LeaseID {
	granted, err := m.client.Grant(context.Background(), seconds)
	if err != nil {
		log.Fatalf("cannot get a lease: %v", err)
	}
	return granted.ID
}

// The client closes the channel if the lease has expired, or if no renewal was confirmed during its time to live.
func (m *mixedLoad) keepAlive(ctx context.Context, lease etcd.LeaseID) (uint64, func()) {
	responses, err := etcd.NewLease(m.client).KeepAlive(ctx, lease)
	if err != nil {
		log.Fatalf("cannot keep a lease alive: %v", err)
	}
	first := <-responses
	if first == nil {
		log.Fatal("a lease has ended before the load began")
	}
	return first.MemberId, func() {
		for range responses {
		}
		m.endedLeases.Add(1)
	}
}

func (m *mixedLoad) keepLeasesAlive() {
	// Grant them first. A grant between two streams could make the client choose the same endpoint for both.
	var leases []etcd.LeaseID
	for range m.client.Endpoints() {
		leases = append(leases, m.grant(keptLeaseSeconds))
	}
	m.atEachMember(func(ctx context.Context) (uint64, func()) {
		if len(leases) == 0 {
			leases = append(leases, m.grant(keptLeaseSeconds))
		}
		lease := leases[0]
		leases = leases[1:]
		return m.keepAlive(ctx, lease)
	})
}

func runMixed(value string, length time.Duration) {
	m := &mixedLoad{client: connect(grpc.WithChainStreamInterceptor(reportStreams))}
	// The timed renewals have a lease that outlasts the load, so that one expiry does not fail all later ones.
	renewed := m.grant(int64((length + time.Minute).Seconds()))
	m.atEachMember(m.watch)
	m.keepLeasesAlive()
	key := func(number int) string { return *prefix + strconv.Itoa(number) }
	calls := map[*tally]call{
		&m.puts: func(ctx context.Context, number int) error {
			_, err := m.client.Put(ctx, key(number), value)
			return err
		},
		&m.gets: func(ctx context.Context, number int) error {
			_, err := m.client.Get(ctx, key(number/2))
			return err
		},
		&m.renewals: func(ctx context.Context, _ int) error {
			_, err := m.client.KeepAliveOnce(ctx, renewed)
			return err
		},
	}

	fmt.Println("started")
	start := time.Now()
	m.start.Store(&start)
	count := *rate * *seconds
	var running sync.WaitGroup
	for number := 0; number < count; number++ {
		due := m.dueTime(number)
		time.Sleep(time.Until(due))
		for counts, each := range calls {
			running.Add(1)
			go func(counts *tally, each call, number int) {
				defer running.Done()
				if callByDeadline(context.Background(), each, number, due) == nil {
					counts.addServed(due)
				}
			}(counts, each, number)
		}
	}
	running.Wait()
	events := count * len(m.client.Endpoints())
	for !m.events.isComplete(events) && time.Since(m.dueTime(count)) < *deadline {
		time.Sleep(10 * time.Millisecond)
	}

	m.puts.print("puts", count)
	m.gets.print("gets", count)
	m.events.print("events", events)
	m.renewals.print("renewals", count)
	fmt.Println(m.endedLeases.Load(), m.reconnectedWatches.Load())
}
