import java.io.BufferedReader;
import java.io.Closeable;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.*;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.*;
import org.apache.curator.framework.recipes.queue.*;
import org.apache.curator.framework.recipes.shared.*;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.CreateMode;

/** Curator's side of benchmarks/recipes. It has the commands and the operations of Orleans.Coord.EveryRecipe. */
public class CuratorCells {
    static final int SESSIONS = 8;
    static final byte[] DATA = new byte[100];
    static final ExecutorService THREADS = Executors.newCachedThreadPool();

    final String path = "/" + UUID.randomUUID();
    final List<CuratorFramework> clients = new ArrayList<>();
    final List<Closeable> kept = new ArrayList<>();
    final List<Future<?>> callers = new ArrayList<>();
    final AtomicLong count = new AtomicLong();
    final int size;
    volatile CompletableFuture<Long> next = new CompletableFuture<>();
    volatile boolean isStopping;

    interface Work {
        void run() throws Exception;
    }

    interface Part {
        void run(int number) throws Exception;
    }

    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        CuratorCells cell = null;
        for (String line; (line = input.readLine()) != null;) {
            String[] words = line.split(" ");
            long answer = 0;
            switch (words[0]) {
                case "start" -> (cell = new CuratorCells(args[0], Integer.parseInt(words[2]))).start(words[1]);
                case "count" -> answer = (cell.next = new CompletableFuture<>()).get();
                case "stop" -> cell.stop();
                default -> throw new IllegalArgumentException("There is no command " + line);
            }
            System.out.println(answer);
        }
        System.exit(0);
    }

    CuratorCells(String address, int size) throws Exception {
        this.size = size;
        for (int n = 0; n < SESSIONS; n++) {
            clients.add(CuratorFrameworkFactory.builder().connectString(address).retryPolicy(new RetryForever(100))
                .ensembleTracker(false).build());
            client(n).start();
        }
        all(SESSIONS, n -> client(n).blockUntilConnected());
    }

    void start(String recipe) throws Exception {
        switch (recipe) {
            case "lock" -> each(n -> use(new InterProcessMutex(client(n), path)));
            case "reentrant-lock" -> each(n -> {
                var mutex = new InterProcessMutex(client(n), path);
                mutex.acquire();
                use(mutex);
                mutex.release();
            });
            case "read-write-lock" -> each(n -> {
                var both = new InterProcessReadWriteLock(client(n), path);
                use(ThreadLocalRandom.current().nextInt(10) == 0 ? both.writeLock() : both.readLock());
            });
            case "multi-lock" -> {
                var paths = IntStream.range(0, size).mapToObj(n -> path + "/" + n).toList();
                var locks = new InterProcessMultiLock(client(0), paths);
                repeat(() -> use(locks));
            }
            case "semaphore" -> each(n -> new InterProcessSemaphoreV2(client(n), path, size / 2).acquire().close());
            case "election" -> election();
            case "leader-latch" -> each(n -> {
                try (var latch = new LeaderLatch(client(n), path)) {
                    latch.start();
                    latch.await();
                }
            });
            case "group" -> group();
            case "registration" -> each(n -> register(client(n), path + "/" + n).close());
            case "busy-queue" -> busyQueue();
            case "empty-queue" -> emptyQueue();
            case "counter" -> each(n -> new DistributedAtomicLong(client(n), path, new RetryForever(1)).increment());
            case "value" -> value();
            case "tree-cache" -> treeCache();
            case "barrier" -> barrier();
            case "double-barrier" -> repeat(() -> {
                String round = path + "/" + count.get();
                all(size, n -> {
                    var barrier = new DistributedDoubleBarrier(client(n), round, size);
                    barrier.enter();
                    barrier.leave();
                });
            });
            default -> throw new IllegalArgumentException("There is no recipe " + recipe);
        }
    }

    void stop() throws Exception {
        isStopping = true;
        for (Future<?> caller : callers) {
            caller.get();
        }
        all(kept.size(), n -> kept.get(n).close());
        all(SESSIONS, n -> client(n).close());
    }

    void election() {
        for (int n = 0; n < size; n++) {
            var selector = keep(new LeaderSelector(client(n), path, new LeaderSelectorListenerAdapter() {
                public void takeLeadership(CuratorFramework client) {
                    done();
                }
            }));
            selector.autoRequeue();
            selector.start();
        }
    }

    // GroupMember is a PersistentNode and a CuratorCache. It has no listener, so this uses those two.
    void group() throws Exception {
        fill(CreateMode.EPHEMERAL);
        var seen = new Sightings(SESSIONS);
        cache((n, type) -> seen.add(n, type == CuratorCacheListener.Type.NODE_DELETED ? -1 : 1));
        // A cache also has the group's own znode.
        seen.untilAll(size + 1);
        repeat(() -> {
            try (var guest = register(client(0), path + "/guest")) {
                seen.untilAll(size + 2);
            }
            seen.untilAll(size + 1);
        });
    }

    void treeCache() throws Exception {
        fill(CreateMode.PERSISTENT);
        var seen = new Sightings(SESSIONS);
        cache((n, type) -> seen.add(n, 1));
        seen.untilAll(size + 1);
        repeat(() -> {
            client(0).setData().forPath(path + "/0", new byte[4]);
            seen.untilAll(size + 2 + (int) count.get());
        });
    }

    void value() throws Exception {
        var seen = new Sightings(size);
        all(size, n -> {
            var value = keep(new SharedValue(client(n), path, new byte[4]));
            value.getListenable().addListener(new SharedValueListener() {
                public void valueHasChanged(SharedValueReader reader, byte[] data) {
                    seen.set(n, ByteBuffer.wrap(data).getInt());
                }

                public void stateChanged(CuratorFramework client, ConnectionState state) {
                }
            });
            value.start();
        });
        repeat(() -> {
            int number = 1 + (int) count.get();
            client(0).setData().forPath(path, ByteBuffer.allocate(4).putInt(number).array());
            seen.untilAll(number);
        });
    }

    void busyQueue() throws Exception {
        var producer = queue(client(0), null);
        all(SESSIONS, n -> {
            for (int entry = n; entry < size; entry += SESSIONS) {
                producer.put(DATA);
            }
        });
        for (int n = 0; n < SESSIONS; n++) {
            var own = queue(client(n), null);
            queue(client(n), () -> {
                if (!isStopping) {
                    own.put(DATA);
                    done();
                }
            });
        }
    }

    void emptyQueue() throws Exception {
        var consumed = new Sightings(1);
        all(size, n -> queue(client(n), () -> consumed.add(0, 1)));
        var producer = queue(client(0), null);
        repeat(() -> {
            producer.put(DATA);
            consumed.untilAll(1 + (int) count.get());
        });
    }

    void barrier() {
        var barrier = new DistributedBarrier(client(0), path);
        repeat(() -> {
            barrier.setBarrier();
            all(size + 1, n -> {
                if (n < size) {
                    new DistributedBarrier(client(n), path).waitOnBarrier();
                } else {
                    barrier.removeBarrier();
                }
            });
        });
    }

    // With a lock path, an entry stays until it is consumed, as ours do.
    DistributedQueue<byte[]> queue(CuratorFramework client, Work consume) throws Exception {
        QueueConsumer<byte[]> consumer = consume == null ? null : new QueueConsumer<>() {
            public void consumeMessage(byte[] entry) throws Exception {
                consume.run();
            }

            public void stateChanged(CuratorFramework client, ConnectionState state) {
            }
        };
        var queue = keep(QueueBuilder.builder(client, consumer, new QueueSerializer<>() {
            public byte[] serialize(byte[] entry) {
                return entry;
            }

            public byte[] deserialize(byte[] bytes) {
                return bytes;
            }
        }, path + "/entries").lockPath(path + "/taken").putInBackground(false).buildQueue());
        queue.start();
        return queue;
    }

    interface Listener {
        void event(int watcher, CuratorCacheListener.Type type);
    }

    void cache(Listener listener) throws Exception {
        all(SESSIONS, n -> {
            var cache = keep(CuratorCache.build(client(n), path));
            cache.listenable().addListener((type, before, node) -> listener.event(n, type));
            cache.start();
        });
    }

    void fill(CreateMode mode) throws Exception {
        client(0).create().forPath(path);
        var made = new CountDownLatch(size);
        for (int n = 0; n < size; n++) {
            client(n).create().withMode(mode).inBackground((client, event) -> made.countDown())
                .forPath(path + "/" + n, DATA);
        }
        made.await();
    }

    static PersistentNode register(CuratorFramework client, String path) throws Exception {
        var node = new PersistentNode(client, CreateMode.EPHEMERAL, false, path, DATA);
        node.start();
        node.waitForInitialCreate(1, TimeUnit.MINUTES);
        return node;
    }

    static void use(InterProcessLock lock) throws Exception {
        lock.acquire();
        lock.release();
    }

    static void all(int count, Part part) throws Exception {
        for (var started : IntStream.range(0, count).mapToObj(n -> run(() -> part.run(n))).toList()) {
            started.get();
        }
    }

    static Future<?> run(Work work) {
        return THREADS.submit(() -> {
            try {
                work.run();
            } catch (Exception e) {
                // The others might wait for this one for ever.
                e.printStackTrace();
                System.exit(1);
            }
        });
    }

    CuratorFramework client(int caller) {
        return clients.get(caller % SESSIONS);
    }

    synchronized <T extends Closeable> T keep(T recipe) {
        kept.add(recipe);
        return recipe;
    }

    void each(Part operation) {
        IntStream.range(0, size).forEach(n -> repeat(() -> operation.run(n)));
    }

    void repeat(Work operation) {
        callers.add(run(() -> {
            while (!isStopping) {
                operation.run();
                done();
            }
        }));
    }

    void done() {
        next.complete(count.incrementAndGet());
    }

    /** The number that each watcher has seen last. */
    static class Sightings {
        final int[] seen;

        Sightings(int watchers) {
            seen = new int[watchers];
        }

        synchronized void add(int watcher, int number) {
            set(watcher, seen[watcher] + number);
        }

        synchronized void set(int watcher, int number) {
            seen[watcher] = number;
            if (allAre(number)) {
                notifyAll();
            }
        }

        synchronized void untilAll(int number) throws InterruptedException {
            while (!allAre(number)) {
                wait();
            }
        }

        boolean allAre(int number) {
            return Arrays.stream(seen).allMatch(one -> one == number);
        }
    }
}
