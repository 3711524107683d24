// Command bboltbench runs bbolt, etcd's storage library, for the benchmark
// dev.plinth.jmh.pagestore.StoreComparison, which builds and starts this program. The Java class
// StoreProcess describes the commands, and Records the keys, values and checksums.
package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/bbolt/version"
)

const keyBytes = 24

var (
	bucket = []byte("bench")
	db     *bolt.DB
	reader *bolt.Tx
)

// job has the arguments of a command.
type job struct {
	count, order, valueBytes, version, from, to, batch uint64
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (j *job) number(position uint64) uint64 {
	number := position
	if j.order == 0 {
		return number
	}
	width := bits.Len64(j.count - 1)
	for {
		for step := 0; step < 3; step++ {
			number = ((number + j.order) * 0x9E3779B97F4A7C15) & (1<<width - 1)
			number ^= number >> ((width + 1) / 2)
		}
		if number < j.count {
			return number
		}
	}
}

func makeKey(number uint64, key []byte) []byte {
	copy(key, "records/")
	binary.BigEndian.PutUint64(key[8:], number)
	binary.BigEndian.PutUint64(key[16:], ^number)
	return key
}

// digest panics if a key was missing.
func digest(value []byte) uint64 {
	return binary.BigEndian.Uint64(value) + uint64(len(value))
}

// open maps much, because a writer that needs a larger mapping would wait for the long reader.
func open(isDurable bool) {
	var err error
	db, err = bolt.Open("data/bbolt.db", 0600, &bolt.Options{
		FreelistType:    bolt.FreelistMapType,
		NoFreelistSync:  true,
		InitialMmapSize: 64 << 30,
		NoSync:          !isDurable,
		NoGrowSync:      !isDurable,
	})
	must(err)
	must(db.Update(func(tx *bolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(bucket)
		return err
	}))
}

func (j *job) change(isPut bool) {
	key := make([]byte, keyBytes)
	// bbolt copies a key, but keeps each value until the commit.
	values := bytes.Repeat([]byte{'v'}, int(j.batch*j.valueBytes))
	for from := j.from; from < j.to; from += j.batch {
		must(db.Update(func(tx *bolt.Tx) error {
			b := tx.Bucket(bucket)
			for i := from; i < min(j.to, from+j.batch); i++ {
				number := j.number(i)
				if isPut {
					value := values[(i-from)*j.valueBytes:][:j.valueBytes]
					binary.BigEndian.PutUint64(value, number<<8|j.version)
					must(b.Put(makeKey(number, key), value))
				} else {
					must(b.Delete(makeKey(number, key)))
				}
			}
			return nil
		}))
	}
}

func begin() *bolt.Tx {
	tx, err := db.Begin(false)
	must(err)
	return tx
}

func (j *job) getTogether(from, to uint64) (sum uint64) {
	key := make([]byte, keyBytes)
	tx := begin()
	b := tx.Bucket(bucket)
	for i := from; i < to; i++ {
		sum += digest(b.Get(makeKey(j.number(i), key)))
	}
	must(tx.Rollback())
	return sum
}

func (j *job) getTwice() uint64 {
	middle := (j.from + j.to) / 2
	other := make(chan uint64)
	go func() { other <- j.getTogether(middle, j.to) }()
	own := j.getTogether(j.from, middle)
	return own + <-other
}

func (j *job) getEach() (sum uint64) {
	key := make([]byte, keyBytes)
	for i := j.from; i < j.to; i++ {
		tx := begin()
		sum += digest(tx.Bucket(bucket).Get(makeKey(j.number(i), key)))
		must(tx.Rollback())
	}
	return sum
}

func (j *job) copyEach() (sum uint64) {
	key := make([]byte, keyBytes)
	for i := j.from; i < j.to; i++ {
		var value []byte
		must(db.View(func(tx *bolt.Tx) error {
			value = bytes.Clone(tx.Bucket(bucket).Get(makeKey(j.number(i), key)))
			return nil
		}))
		sum += digest(value)
	}
	return sum
}

func scan() (checksum uint64) {
	tx := begin()
	cursor := tx.Bucket(bucket).Cursor()
	for key, value := cursor.First(); key != nil; key, value = cursor.Next() {
		checksum = 31*checksum + binary.BigEndian.Uint64(key[8:]) + digest(value)
	}
	must(tx.Rollback())
	return checksum
}

func run(command string, j *job) (checksum uint64) {
	switch command {
	case "open", "open-durable":
		open(command == "open-durable")
	case "close":
		must(db.Close())
	case "settle":
		must(db.Sync())
	case "begin-reader":
		reader = begin()
	case "end-reader":
		must(reader.Rollback())
	case "scan":
		return scan()
	case "put", "delete":
		j.change(command == "put")
	case "get":
		return j.getTogether(j.from, j.to)
	case "get-twice":
		return j.getTwice()
	case "get-each":
		return j.getEach()
	case "copy-each":
		return j.copyEach()
	default:
		must(fmt.Errorf("unknown command %s", command))
	}
	return 0
}

func main() {
	fmt.Printf("version %s in Go, with etcd's settings: a free list in a hash map, which commits do not store\n",
		version.Version)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var command string
		var j job
		// Some commands have no arguments, so it is no error if the line ends early.
		_, _ = fmt.Sscan(lines.Text(), &command, &j.count, &j.order, &j.valueBytes, &j.version, &j.from, &j.to, &j.batch)
		start := time.Now()
		checksum := run(command, &j)
		fmt.Println(time.Since(start).Nanoseconds(), int64(checksum))
	}
}
