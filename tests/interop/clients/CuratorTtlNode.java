import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.nodes.PersistentTtlNode;
import org.apache.curator.retry.RetryForever;

/** Registers /service with Curator's PersistentTtlNode, changes its data, and dies without a word to the server. */
public final class CuratorTtlNode {
    public static void main(String[] arguments) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[0], new RetryForever(50));
        client.start();
        PersistentTtlNode node = new PersistentTtlNode(client, "/service", 3000, "old".getBytes());
        node.start();
        node.waitForInitialCreate(3, TimeUnit.MINUTES);
        while (client.checkExists().forPath("/service/touch") == null) {
            Thread.sleep(50);
        }
        node.setData("new".getBytes());
        System.out.println(new String(client.getData().forPath("/service")));
        Runtime.getRuntime().halt(0);
    }
}
