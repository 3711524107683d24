// Runs LMDB for the benchmark dev.plinth.jmh.pagestore.StoreComparison, which builds and starts this
// program. It is in C, so that no binding adds its costs. The Java class StoreProcess describes the
// commands, and Records the keys, values and checksums.
#define _DEFAULT_SOURCE
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define KEY_BYTES 24
#define MAP_BYTES ((size_t)64 << 30)
#define CHECK(call) check(call, #call)

// The arguments of a command, and the checksum of its gets.
struct job {
    uint64_t count, order, value_bytes, version, from, to, batch, checksum;
};

static MDB_env *env;
static MDB_dbi dbi;
static int is_writemap;

static void check(int error, const char *call) {
    if (error != 0) {
        fprintf(stderr, "%s: %s\n", call, mdb_strerror(error));
        exit(1);
    }
}

static uint64_t number_at(const struct job *job, uint64_t position) {
    uint64_t number = position;
    if (job->order == 0) {
        return number;
    }
    int bits = 64 - __builtin_clzll(job->count - 1);
    do {
        for (int step = 0; step < 3; step++) {
            number = (number + job->order) * 0x9E3779B97F4A7C15 & ((UINT64_C(1) << bits) - 1);
            number ^= number >> (bits + 1) / 2;
        }
    } while (number >= job->count);
    return number;
}

static MDB_val make_key(uint64_t number, uint64_t words[3]) {
    memcpy(words, "records/", 8);
    words[1] = htobe64(number);
    words[2] = ~words[1];
    return (MDB_val){.mv_size = KEY_BYTES, .mv_data = words};
}

static uint64_t word_at(const void *bytes, size_t offset) {
    uint64_t word;
    memcpy(&word, (const char *)bytes + offset, sizeof word);
    return be64toh(word);
}

static uint64_t digest(MDB_val value) {
    return word_at(value.mv_data, 0) + value.mv_size;
}

static MDB_txn *begin(unsigned flags) {
    MDB_txn *txn;
    CHECK(mdb_txn_begin(env, NULL, flags, &txn));
    return txn;
}

static void open_store(unsigned flags) {
    CHECK(mdb_env_create(&env));
    CHECK(mdb_env_set_mapsize(env, MAP_BYTES));
    CHECK(mdb_env_set_maxdbs(env, 1));
    CHECK(mdb_env_open(env, "data", flags, 0600));
    MDB_txn *txn = begin(0);
    CHECK(mdb_dbi_open(txn, "bench", MDB_CREATE, &dbi));
    CHECK(mdb_txn_commit(txn));
}

// MDB_WRITEMAP extends the file to the size of the mapping, which would count as the store's size.
static void close_store(void) {
    MDB_envinfo info;
    MDB_stat statistics;
    CHECK(mdb_env_info(env, &info));
    CHECK(mdb_env_stat(env, &statistics));
    mdb_env_close(env);
    if (is_writemap && truncate("data/data.mdb", (off_t)(info.me_last_pgno + 1) * statistics.ms_psize) != 0) {
        check(errno, "truncate");
    }
}

static void change(const struct job *job, int is_put) {
    uint64_t words[3], *bytes = malloc(job->value_bytes);
    memset(bytes, 'v', job->value_bytes);
    for (uint64_t i = job->from; i < job->to;) {
        MDB_txn *txn = begin(0);
        for (uint64_t left = job->batch; left > 0 && i < job->to; left--, i++) {
            uint64_t number = number_at(job, i);
            MDB_val key = make_key(number, words), value = {job->value_bytes, bytes};
            bytes[0] = htobe64(number << 8 | job->version);
            CHECK(is_put ? mdb_put(txn, dbi, &key, &value, 0) : mdb_del(txn, dbi, &key, NULL));
        }
        CHECK(mdb_txn_commit(txn));
    }
    free(bytes);
}

static MDB_val find(MDB_txn *txn, const struct job *job, uint64_t position) {
    uint64_t words[3];
    MDB_val key = make_key(number_at(job, position), words), value;
    CHECK(mdb_get(txn, dbi, &key, &value));
    return value;
}

static void *get_together(void *argument) {
    struct job *job = argument;
    uint64_t sum = 0;
    MDB_txn *txn = begin(MDB_RDONLY);
    for (uint64_t i = job->from; i < job->to; i++) {
        sum += digest(find(txn, job, i));
    }
    mdb_txn_abort(txn);
    job->checksum = sum;
    return NULL;
}

static void get_twice(struct job *job) {
    struct job other = *job;
    job->to = other.from = (job->from + job->to) / 2;
    pthread_t thread;
    CHECK(pthread_create(&thread, NULL, get_together, &other));
    get_together(job);
    CHECK(pthread_join(thread, NULL));
    job->checksum += other.checksum;
}

// Renewing a transaction saves allocating one.
static void get_each(struct job *job) {
    MDB_txn *txn = begin(MDB_RDONLY);
    for (uint64_t i = job->from; i < job->to; i++) {
        job->checksum += digest(find(txn, job, i));
        mdb_txn_reset(txn);
        CHECK(mdb_txn_renew(txn));
    }
    mdb_txn_abort(txn);
}

static void copy_each(struct job *job) {
    for (uint64_t i = job->from; i < job->to; i++) {
        MDB_txn *txn = begin(MDB_RDONLY);
        MDB_val value = find(txn, job, i);
        // Without "volatile", the compiler could leave out the copy.
        void *volatile copy = memcpy(malloc(value.mv_size), value.mv_data, value.mv_size);
        value.mv_data = copy;
        mdb_txn_abort(txn);
        job->checksum += digest(value);
        free(value.mv_data);
    }
}

static uint64_t scan(void) {
    uint64_t checksum = 0;
    MDB_txn *txn = begin(MDB_RDONLY);
    MDB_cursor *cursor;
    MDB_val key, value;
    CHECK(mdb_cursor_open(txn, dbi, &cursor));
    while (mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == 0) {
        checksum = 31 * checksum + word_at(key.mv_data, 8) + digest(value);
    }
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    return checksum;
}

// The long reader needs a thread, because a thread may have only one transaction. The option that
// lifts this rule would slow down the gets. The threads meet when it has begun, and when it may end.
static pthread_t reader;
static pthread_barrier_t meeting;

static void *read_for_long(void *unused) {
    MDB_txn *txn = begin(MDB_RDONLY);
    pthread_barrier_wait(&meeting);
    pthread_barrier_wait(&meeting);
    mdb_txn_abort(txn);
    return unused;
}

static void run(const char *command, struct job *job) {
    if (strcmp(command, "open") == 0) {
        open_store(MDB_NOSYNC | (is_writemap ? MDB_WRITEMAP : 0));
    } else if (strcmp(command, "open-durable") == 0) {
        open_store(0);
    } else if (strcmp(command, "close") == 0) {
        close_store();
    } else if (strcmp(command, "settle") == 0) {
        CHECK(mdb_env_sync(env, 1));
    } else if (strcmp(command, "begin-reader") == 0) {
        CHECK(pthread_create(&reader, NULL, read_for_long, NULL));
        pthread_barrier_wait(&meeting);
    } else if (strcmp(command, "end-reader") == 0) {
        pthread_barrier_wait(&meeting);
        CHECK(pthread_join(reader, NULL));
    } else if (strcmp(command, "scan") == 0) {
        job->checksum = scan();
    } else if (strcmp(command, "put") == 0 || strcmp(command, "delete") == 0) {
        change(job, strcmp(command, "put") == 0);
    } else if (strcmp(command, "get") == 0) {
        get_together(job);
    } else if (strcmp(command, "get-twice") == 0) {
        get_twice(job);
    } else if (strcmp(command, "get-each") == 0) {
        get_each(job);
    } else if (strcmp(command, "copy-each") == 0) {
        copy_each(job);
    } else {
        fprintf(stderr, "unknown command %s\n", command);
        exit(1);
    }
}

static int64_t now_nanos(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
}

int main(int argc, char **argv) {
    is_writemap = argc > 1 && strcmp(argv[1], "--writemap") == 0;
    int major, minor, patch;
    mdb_version(&major, &minor, &patch);
    setlinebuf(stdout);
    printf("version %d.%d.%d with %s, called from C without a Java binding\n", major, minor, patch,
           is_writemap ? "`MDB_WRITEMAP` wherever it does not sync" : "its default options");
    CHECK(pthread_barrier_init(&meeting, NULL, 2));
    for (char line[256]; fgets(line, sizeof line, stdin) != NULL;) {
        char command[32] = "";
        struct job job = {0};
        sscanf(line, "%31s %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64, command,
               &job.count, &job.order, &job.value_bytes, &job.version, &job.from, &job.to, &job.batch);
        int64_t start = now_nanos();
        run(command, &job);
        printf("%" PRId64 " %" PRId64 "\n", now_nanos() - start, (int64_t)job.checksum);
    }
    return 0;
}
