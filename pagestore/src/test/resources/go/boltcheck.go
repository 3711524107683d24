// Command boltcheck reads or changes a file with the reference library.
//
//	boltcheck check FILE         runs the library's own consistency check
//	boltcheck digest FILE        prints the SHA-256 over all keys and values in order
//	boltcheck change FILE SEED   commits random changes, and prints OK
package main

import (
	"crypto/sha256"
	"fmt"
	"math/rand"
	"os"
	"strconv"

	bolt "go.etcd.io/bbolt"
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func digest(path string) {
	db, err := bolt.Open(path, 0600, &bolt.Options{ReadOnly: true})
	must(err)
	h := sha256.New()
	must(db.View(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			h.Write(name)
			return walk(b, h)
		})
	}))
	fmt.Printf("%x\n", h.Sum(nil))
}

func walk(b *bolt.Bucket, h interface{ Write([]byte) (int, error) }) error {
	return b.ForEach(func(k, v []byte) error {
		h.Write(k)
		if v == nil {
			return walk(b.Bucket(k), h)
		}
		h.Write(v)
		return nil
	})
}

func check(path string) {
	db, err := bolt.Open(path, 0600, &bolt.Options{ReadOnly: true, PreLoadFreelist: true})
	must(err)
	must(db.View(func(tx *bolt.Tx) error {
		found := 0
		for err := range tx.Check() {
			fmt.Println(err)
			found++
		}
		if found > 0 {
			return fmt.Errorf("%d errors found", found)
		}
		fmt.Println("OK")
		return nil
	}))
}

func change(path string, seed int64) {
	random := rand.New(rand.NewSource(seed))
	db, err := bolt.Open(path, 0600, &bolt.Options{NoSync: true, NoFreelistSync: random.Intn(2) == 0})
	must(err)
	for commit := 0; commit < 20; commit++ {
		must(db.Update(func(tx *bolt.Tx) error {
			if _, err := tx.CreateBucketIfNotExists([]byte("from bbolt")); err != nil {
				return err
			}
			return tx.ForEach(func(_ []byte, b *bolt.Bucket) error { return changeBucket(b, random) })
		}))
	}
	must(db.Close())
	fmt.Println("OK")
}

// changeBucket adds, replaces and deletes values and nested buckets. Some values need several pages.
func changeBucket(b *bolt.Bucket, random *rand.Rand) error {
	for left := random.Intn(40); left > 0; left-- {
		key := make([]byte, 1+random.Intn(40))
		random.Read(key)
		if near, _ := b.Cursor().Seek(key); near != nil && random.Intn(2) == 0 {
			key = append([]byte(nil), near...)
		}
		value := make([]byte, random.Intn(1<<random.Intn(15)))
		random.Read(value)
		var err error
		switch nested, choice := b.Bucket(key), random.Intn(20); {
		case nested != nil && choice < 2:
			err = b.DeleteBucket(key)
		case nested != nil && choice < 8:
			err = changeBucket(nested, random)
		case nested != nil:
		case choice == 0:
			if err = b.Delete(key); err == nil {
				_, err = b.CreateBucket(key)
			}
		case choice < 8:
			err = b.Delete(key)
		default:
			err = b.Put(key, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func main() {
	if len(os.Args) == 4 && os.Args[1] == "change" {
		seed, err := strconv.ParseInt(os.Args[3], 10, 64)
		must(err)
		change(os.Args[2], seed)
		return
	}
	if len(os.Args) != 3 {
		must(fmt.Errorf("usage: boltcheck check|digest FILE, or boltcheck change FILE SEED"))
	}
	switch os.Args[1] {
	case "check":
		check(os.Args[2])
	case "digest":
		digest(os.Args[2])
	default:
		must(fmt.Errorf("unknown command %q", os.Args[1]))
	}
}
