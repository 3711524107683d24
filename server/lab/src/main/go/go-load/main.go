// go-load calls a cluster with etcd's Go client, the way a Kubernetes API server does. "plinth bench go-client" runs it.
//
// It prints "started" when its connections are open. At the end it prints a line with the number of calls, the
// seconds that they took, and their p50 and p99 in milliseconds, and a line with their p99.9. The first failed call ends
// it with exit code 1. With -steady or -deadline it goes on, and a third line has the longest call and the number of
// failed ones. mixed.go describes what "-work mixed" prints instead.
package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	keys          = 10_000
	keysPerClient = 10
	pageKeys      = 500

	// A server that hangs must not hang the benchmark.
	patience = 5 * time.Minute
)

var (
	endpoints = flag.String("endpoints", "", "URLs of the members, with commas between")
	certFile  = flag.String("cert", "", "certificate to show and to trust; empty for plain text")
	keyFile   = flag.String("key", "", "key of that certificate")
	work      = flag.String("work", "update", "fill, put, update, get, list or mixed")
	prefix    = flag.String("prefix", "/registry/pods/", "what all keys begin with")
	clients   = flag.Int("clients", 1, "calls that may be under way at a time")
	watchers  = flag.Int("watchers", 0, "watchers of all keys, each with connections of its own")
	writers   = flag.Int("writers", 0, "further clients that update all along, and whose calls do not count")
	rate      = flag.Int("rate", 0, "calls per second; 0 for as many as possible")
	seconds   = flag.Int("seconds", 2, "how long to call, except for fill")
	size      = flag.Int("size", 4096, "bytes of a value")
	steady    = flag.Bool("steady", false, "with -rate: call until the input ends, count failures, and time calls from when they were due")
	deadline  = flag.Duration("deadline", 0, "count failures, and let a call fail this long after it was due; 0 for no deadline")
	slow      = flag.Duration("slow", 50*time.Millisecond, "with -work mixed: a call that takes longer is slow")
)

// What the clients of a run share.
type progress struct {
	start   time.Time
	end     atomic.Pointer[time.Time] // nil while it is unknown
	numbers atomic.Int64
	failed  atomic.Int64
}

func (p *progress) isOver(due time.Time) bool {
	end := p.end.Load()
	return end != nil && due.After(*end)
}

// A call makes the request with this number. Each client has a call of its own.
type call func(ctx context.Context, number int) error

func keyOf(number int) string {
	return fmt.Sprintf("%snamespace-%02d/pod-%05d", *prefix, number/100, number)
}

func newCall(kv etcd.KV, client int, value string) call {
	switch *work {
	case "fill", "put":
		return func(ctx context.Context, number int) error {
			_, err := kv.Put(ctx, keyOf(number%keys), value)
			return err
		}
	case "get":
		return func(ctx context.Context, number int) error {
			_, err := kv.Get(ctx, keyOf(number%keys))
			return err
		}
	case "list":
		return func(ctx context.Context, number int) error {
			first := keyOf(number % (keys / pageKeys) * pageKeys)
			_, err := kv.Get(ctx, first, etcd.WithRange(etcd.GetPrefixRangeEnd(*prefix)), etcd.WithLimit(pageKeys))
			return err
		}
	case "update":
		return updater(kv, client*keysPerClient, value)
	}
	log.Fatalf("-work takes fill, put, update, get, list or mixed, not %q", *work)
	return nil
}

// Updates keys that no other client touches, so the guard fails only on the first attempt for each key.
func updater(kv etcd.KV, firstKey int, value string) call {
	var seen [keysPerClient]int64
	turn := 0
	return func(ctx context.Context, _ int) error {
		turn = (turn + 1) % keysPerClient
		key := keyOf((firstKey + turn) % keys)
		isUnchanged := etcd.Compare(etcd.ModRevision(key), "=", seen[turn])
		response, err := kv.Txn(ctx).If(isUnchanged).Then(etcd.OpPut(key, value)).Else(etcd.OpGet(key)).Commit()
		if err != nil {
			return err
		}
		if response.Succeeded {
			seen[turn] = response.Header.Revision
		} else if found := response.Responses[0].GetResponseRange().Kvs; len(found) > 0 {
			seen[turn] = found[0].ModRevision
		}
		return nil
	}
}

func selfSigned() *tls.Config {
	own, err := tls.LoadX509KeyPair(*certFile, *keyFile)
	if err != nil {
		log.Fatalf("cannot read %s and %s: %v", *certFile, *keyFile, err)
	}
	certificate, err := x509.ParseCertificate(own.Certificate[0])
	if err != nil {
		log.Fatalf("cannot use %s: %v", *certFile, err)
	}
	authorities := x509.NewCertPool()
	authorities.AddCert(certificate)
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: authorities}
}

func connect(options ...grpc.DialOption) *etcd.Client {
	config := etcd.Config{
		Endpoints:   strings.Split(*endpoints, ","),
		DialTimeout: time.Minute,
		DialOptions: append(options, grpc.WithBlock()),
	}
	if *deadline > 0 {
		// A line for each failed call would take more CPU time than the calls.
		config.Logger = zap.NewNop()
	}
	if *certFile != "" {
		config.TLS = selfSigned()
	}
	client, err := etcd.New(config)
	if err != nil {
		log.Fatalf("cannot connect to %s: %v", *endpoints, err)
	}
	return client
}

// Returns once the server has created the watch, and reads its events from then on.
func watch(ctx context.Context) {
	responses := connect().Watch(ctx, *prefix, etcd.WithPrefix(), etcd.WithPrevKV(), etcd.WithCreatedNotify())
	<-responses
	go func() {
		for response := range responses {
			if err := response.Err(); err != nil {
				log.Fatalf("a watch failed: %v", err)
			}
		}
	}()
}

func repeat(ctx context.Context, each call) {
	for {
		if err := each(ctx, 0); err != nil {
			log.Fatalf("a writer failed: %v", err)
		}
	}
}

func countsFailures() bool {
	return *steady || *deadline > 0
}

func callByDeadline(ctx context.Context, each call, number int, due time.Time) error {
	if *deadline == 0 {
		return each(ctx, number)
	}
	limited, cancel := context.WithDeadline(ctx, due.Add(*deadline))
	defer cancel()
	return each(limited, number)
}

// Makes calls until the work is done, and returns how long each one took.
func run(ctx context.Context, each call, p *progress) (times []time.Duration) {
	for {
		number := int(p.numbers.Add(1) - 1)
		due := time.Now()
		if *rate > 0 {
			due = p.start.Add(time.Duration(number) * time.Second / time.Duration(*rate))
		}
		if *work == "fill" && number >= keys || *work != "fill" && p.isOver(due) {
			return times
		}
		// Go's timers are late by up to a millisecond, which is not the server's time.
		time.Sleep(time.Until(due))
		sent := time.Now()
		if countsFailures() {
			// A call that finds all clients busy has waited for the server too.
			sent = due
		}
		if err := callByDeadline(ctx, each, number, due); err != nil {
			if !countsFailures() {
				log.Fatalf("a call failed: %v", err)
			}
			p.failed.Add(1)
		}
		times = append(times, time.Since(sent))
	}
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("go-load: ")
	flag.Parse()
	if *steady && *rate == 0 {
		log.Fatal("-steady needs -rate")
	}
	if *work == "mixed" && (*rate <= 0 || *deadline <= 0) {
		log.Fatal("-work mixed needs -rate and -deadline")
	}
	length := time.Duration(*seconds) * time.Second
	givingUp := time.AfterFunc(length+patience, func() { log.Fatal("the servers do not respond") })
	value := make([]byte, *size)
	rand.Read(value)
	if *work == "mixed" {
		runMixed(string(value), length)
		return
	}
	ctx := context.Background()
	client := connect()
	for i := 0; i < *watchers; i++ {
		watch(ctx)
	}
	for i := 0; i < *writers; i++ {
		go repeat(ctx, updater(client, (*clients+i)*keysPerClient, string(value)))
	}

	fmt.Println("started")
	p := &progress{start: time.Now()}
	if *steady {
		givingUp.Stop()
		go func() {
			io.Copy(io.Discard, os.Stdin)
			end := time.Now()
			p.end.Store(&end)
			givingUp.Reset(patience)
		}()
	} else {
		end := p.start.Add(length)
		p.end.Store(&end)
	}
	var running sync.WaitGroup
	times := make([][]time.Duration, *clients)
	for i := range times {
		running.Add(1)
		go func(i int) {
			defer running.Done()
			times[i] = run(ctx, newCall(client, i, string(value)), p)
		}(i)
	}
	running.Wait()
	elapsed := time.Since(p.start)

	all := slices.Concat(times...)
	slices.Sort(all)
	millisAt := func(permille int) float64 { return all[len(all)*permille/1000].Seconds() * 1000 }
	fmt.Printf("%d %.6f %.4f %.4f\n%.4f\n", len(all), elapsed.Seconds(), millisAt(500), millisAt(990), millisAt(999))
	if countsFailures() {
		fmt.Printf("%.4f %d\n", slices.Max(all).Seconds()*1000, p.failed.Load())
	}
}
