import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.TreeCache;
import org.apache.curator.framework.recipes.cache.TreeCacheEvent.Type;
import org.apache.curator.retry.RetryForever;

/** Fills a TreeCache of /cached. Prints the first event that is not about a znode, and the cache's size then. */
public final class CuratorTreeCache {
    public static void main(String[] arguments) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[0], 40000, 40000, new RetryForever(50));
        client.start();
        TreeCache cache = new TreeCache(client, "/cached");
        BlockingQueue<Type> news = new LinkedBlockingQueue<>();
        cache.getListenable().addListener((ignored, event) -> {
            if (event.getData() == null) {
                news.add(event.getType());
            }
        });
        cache.start();
        System.out.println(news.take() + " " + cache.size());
        System.exit(0);
    }
}
