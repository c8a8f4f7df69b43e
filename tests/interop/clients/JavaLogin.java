import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ClientInfo;

/** Logs in as the JAAS file says. Prints the client's states until the login has ended, and then its identities. */
public final class JavaLogin {
    public static void main(String[] arguments) throws Exception {
        BlockingQueue<KeeperState> states = new LinkedBlockingQueue<>();
        try (ZooKeeper client = new ZooKeeper(arguments[0], 40000, event -> states.add(event.getState()))) {
            KeeperState state;
            do {
                state = states.take();
                System.out.println(state);
            } while (state == KeeperState.SyncConnected);
            if (state == KeeperState.SaslAuthenticated) {
                for (ClientInfo identity : client.whoAmI()) {
                    System.out.println(identity.getAuthScheme() + ":" + identity.getUser());
                }
            }
        }
    }
}
