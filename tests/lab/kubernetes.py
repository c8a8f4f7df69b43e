"""Kubernetes for tests: an API server, and if wanted a whole cluster, whose nodes are machines of `machines.py`."""

import contextlib
import os
import subprocess
import tempfile
import textwrap
import uuid
from pathlib import Path

from lab import machines, servers, suite, tools, zkwire

CONFIGURATION = """\
apiVersion: v1
kind: Config
clusters: [{{name: test, cluster: {{server: "https://{address}", insecure-skip-tls-verify: true}}}}]
users: [{{name: admin, user: {{token: test}}}}]
contexts: [{{name: test, context: {{cluster: test, user: admin, namespace: coord}}}}]
current-context: test
"""
DEADLINE = 180
SHARED = f"{machines.PLACE}/shared"

NAMES = """\
. {{
  bind {address}
  kubernetes cluster.local {{
    kubeconfig {configuration} test
  }}
}}
"""

# What a node runs. $1 is its address, $2 the network of its pods, $3 its control group.
NODE = textwrap.dedent("""\
    mount --rbind /srv/groups /sys/fs/cgroup
    # These settings of the kernel are all machines' own; the kubelet finds them as it wants them.
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \\
            kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        file=/run/${setting##*/}
        echo "${setting#*=}" >"$file" && mount --bind "$file" "/proc/sys/${setting%=*}"
    done
    # The kubelet reads the kernel's log.
    mknod /dev/kmsg c 1 11
    mkdir -p /etc/cni/net.d /var/lib/containerd
    # Overlays cannot lie on one another.
    mount -t tmpfs none /var/lib/containerd
    cat >/etc/cni/net.d/pods.conflist <<END
    {"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "isGateway": true,
     "hairpinMode": true, "ipam": {"type": "host-local", "ranges": [[{"subnet": "$2"}]],
     "routes": [{"dst": "0.0.0.0/0"}]}}]}
    END
    cat >/root/containerd.toml <<END
    version = 2
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "localhost/pause:1"
    restrict_oom_score_adj = true
    [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    END
    cat >/root/kubelet.yaml <<END
    apiVersion: kubelet.config.k8s.io/v1beta1
    kind: KubeletConfiguration
    cgroupDriver: cgroupfs
    cgroupRoot: /$3
    failCgroupV1: false
    failSwapOn: false
    featureGates: {KubeletInUserNamespace: true}
    clusterDomain: cluster.local
    clusterDNS: [10.9.0.254]
    authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
    authorization: {mode: AlwaysAllow}
    containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
    evictionHard: {memory.available: 50Mi}
    resolvConf: /dev/null
    localStorageCapacityIsolation: false
    END
    containerd --config /root/containerd.toml >/var/log/containerd.log 2>&1 &
    until ctr version >/dev/null 2>&1; do sleep 0.1; done
    for image in /srv/shared/*.tar; do ctr --namespace k8s.io images import "$image" >/dev/null; done
    # What stands in for another version.
    [ ! -e /srv/shared/coord.tar ] ||
        ctr --namespace k8s.io images tag docker.io/library/coord:first docker.io/library/coord:second >/dev/null
    exec /srv/shared/kubelet --config /root/kubelet.yaml --kubeconfig /srv/shared/configuration \\
        --hostname-override="$(hostname)" --node-ip="$1" >/var/log/kubelet.log 2>&1
    """)

DISK = """\
apiVersion: v1
kind: PersistentVolume
metadata: {{name: {name}}}
spec:
  capacity: {{storage: 10Gi}}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Delete
  local: {{path: /srv/disk}}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{{matchExpressions: [{{key: kubernetes.io/hostname, operator: In, values: [{name}]}}]}}]
"""
IMAGE = Path(__file__).parent / "image"


class ApiServer:
    """An API server and its database. It has no machines: what is applied is checked and kept, and nothing runs."""

    address, _place = zkwire.HOST, ()

    def __enter__(self):
        with contextlib.ExitStack() as self._ends:
            self._folder = Path(self._ends.enter_context(tempfile.TemporaryDirectory(prefix="coord-", dir="/var/tmp")))
            self._environment = dict(os.environ, KUBECONFIG=f"{self._folder}/configuration", HOME=str(self._folder))
            self._begin()
            self._ends = self._ends.pop_all()
            return self

    def __exit__(self, *_):
        self._ends.close()

    def _begin(self):
        clients, peers = (f"http://{zkwire.HOST}:{servers.free_port()}" for _ in range(2))
        port = servers.free_port()
        self._start(tools.find("etcd"), f"--data-dir={self._folder}/etcd", f"--listen-client-urls={clients}",
                    f"--advertise-client-urls={clients}", f"--listen-peer-urls={peers}")
        self.run("openssl", "genrsa", "-out", f"{self._folder}/accounts.key", "2048")
        (self._folder / "tokens").write_text("test,admin,admin,system:masters\n")
        self._start(tools.find("kube-apiserver", "kubernetes-server"), f"--etcd-servers={clients}",
                    f"--bind-address={self.address}", f"--secure-port={port}", f"--cert-dir={self._folder}",
                    f"--token-auth-file={self._folder}/tokens", "--authorization-mode=RBAC",
                    f"--service-account-key-file={self._folder}/accounts.key",
                    f"--service-account-signing-key-file={self._folder}/accounts.key",
                    "--service-account-issuer=https://kubernetes.default.svc",
                    "--service-cluster-ip-range=10.96.0.0/16", "--kubelet-preferred-address-types=InternalIP")
        (self._folder / "configuration").write_text(CONFIGURATION.format(address=f"{self.address}:{port}"))
        suite.eventually(lambda: self.can("kubectl", "get", "--raw", "/readyz"), "the API server to be ready", DEADLINE)
        self.kubectl("create", "namespace", "coord")
        # The strictest rules that Kubernetes has for pods. It warns of whatever breaks them.
        self.kubectl("label", "namespace", "coord", "pod-security.kubernetes.io/enforce=restricted",
                     "pod-security.kubernetes.io/warn=restricted")

    def _start(self, program, *options):
        with open(self._folder / f"{Path(program).name}.log", "wb") as log:
            process = subprocess.Popen([*self._place, program, *options], stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log, cwd=self._folder)
        # Nobody needs what they keep, and an API server that is asked to end waits for its clients.
        self._ends.callback(process.wait)
        self._ends.callback(process.kill)

    def _command(self, program, words):
        package = {"kubectl": "kubernetes-client", "helm": "kubernetes-helm", "kustomize": "kustomize"}.get(program)
        return [*self._place, tools.find(program, package) if package else program, *map(str, words)]

    def can(self, program, *words):
        return subprocess.run(self._command(program, words), env=self._environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0

    def run(self, program, *words, text=None, code=0):
        """What a command prints, run in the repository; fails with it if the command does not end with the code."""
        done = subprocess.run(self._command(program, words), cwd=servers.REPOSITORY, env=self._environment,
                              input=text or "", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=DEADLINE * 2)
        assert done.returncode == code, f"{program} {words}: {done.returncode}\n{done.stdout[-3000:]}"
        return done.stdout

    def kubectl(self, *words, **options):
        return self.run("kubectl", *words, **options)

    def helm(self, *words, **options):
        return self.run("helm", *words, **options)


class Kubernetes(ApiServer):
    """A cluster with nodes, on which images run."""

    address = machines.Network.ADDRESS

    def __init__(self, network, images):
        self._network, self._images = network, images
        self._place = network.inside("net")
        self.nodes = []

    def _begin(self):
        super()._begin()
        configuration = f"{self._folder}/configuration"
        find = lambda program: tools.find(program, "kubernetes-server")
        self._start(find("kube-controller-manager"), f"--kubeconfig={configuration}", "--leader-elect=false",
                    f"--service-account-private-key-file={self._folder}/accounts.key")
        self._start(find("kube-scheduler"), f"--kubeconfig={configuration}", "--leader-elect=false")
        (self._folder / "names").write_text(NAMES.format(address=self.address, configuration=configuration))
        self._start(tools.find("coredns"), "-conf", f"{self._folder}/names")
        self._network.run("cp", configuration, find("kubelet"), find("kube-proxy"), *self._images, SHARED)

    def add(self, *names):
        """Machines that become nodes, each with a disk for one pod."""
        for machine in self._network.add(*names):
            self.nodes.append(machine)
            number = machine.address.rpartition(".")[2]
            pods, group = f"10.244.{number}.0/24", f"coord-pods-{uuid.uuid4().hex[:12]}"
            self._ends.callback(machines.remove_groups, machines.make_groups(group))
            self._ends.callback(machine.destroy)
            self._network.run("ip", "route", "add", pods, "via", machine.address)
            machine.kubelet = machine.start("unshare", "--mount", "sh", "-ec", NODE, "sh", machine.address, pods, group,
                                            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
            self.route_services(machine)
        for machine in self.nodes:
            suite.eventually(lambda: self._is_ready(machine), f"{machine.name} to be a node", DEADLINE)

    def _is_ready(self, machine):
        assert machine.kubelet.poll() is None, machine.run("tail", "--lines=5", "/var/log/kubelet.log")
        return self.can("kubectl", "wait", "--for=condition=Ready", f"node/{machine.name}", "--timeout=1s")

    def fresh_disks(self):
        """Gives each node an empty disk for one pod."""
        self.kubectl("delete", "persistentvolumeclaims,persistentvolumes", "--all")
        for node in self.nodes:
            self._fresh_disk(node)

    def lose_volume(self, pod):
        """Deletes a StatefulSet's pod and its volume, and waits until its successor is ready."""
        name = self.kubectl("get", "pod", pod, "--output=jsonpath={.spec.nodeName}")
        self.kubectl("delete", f"pvc/data-{pod}", f"pod/{pod}", f"pv/{name}")
        self._fresh_disk(next(node for node in self.nodes if node.name == name))
        suite.eventually(lambda: self.can("kubectl", "wait", "--for=condition=Ready", f"pod/{pod}", "--timeout=10s"),
                         f"{pod} to be ready again", DEADLINE * 2)

    def _fresh_disk(self, node):
        node.shell("rm -rf /srv/disk/* && mkdir -p /srv/disk")
        self.kubectl("apply", "--filename=-", text=DISK.format(name=node.name))

    def route_services(self, machine):
        """Lets a machine connect to services by their names, as a pod does."""
        machine.run("rm", "-f", "/etc/resolv.conf")
        machine.write("/etc/resolv.conf", f"nameserver {self.address}\nsearch svc.cluster.local\n")
        machine.start("/srv/shared/kube-proxy", "--kubeconfig=/srv/shared/configuration", "--proxy-mode=iptables",
                      f"--hostname-override={machine.name}", "--cluster-cidr=10.244.0.0/16",
                      "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0",
                      "--conntrack-tcp-timeout-close-wait=0", stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                      stderr=subprocess.DEVNULL)

    def follow(self, pod, name):
        """The file that gets a pod's log until the pod ends."""
        file = self._folder / f"{name}.log"
        with open(file, "wb") as log:
            process = subprocess.Popen(self._command("kubectl", ("logs", "--follow", pod)), env=self._environment,
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self._ends.callback(process.wait)
        self._ends.callback(process.kill)
        return file

    def told(self):
        """What a failed test wants to know."""
        return "\n".join(self.kubectl(*words) for words in (
            ("get", "pods,events", "--output=wide"), ("logs", "--selector=app.kubernetes.io/name=coord", "--tail=10")))


@contextlib.contextmanager
def three_nodes(*samples):
    """A cluster with the images of these samples, or else with the program's, and a machine `desk` beside it."""
    tools.need("buildah", "containerd", "runc", "iptables")
    machines.need()
    with tempfile.TemporaryDirectory(prefix="coord-", dir="/var/tmp") as name, machines.Network() as network:
        folder = Path(name)
        with open(folder / "log", "w+") as log:
            code = subprocess.run([IMAGE, folder, *samples], stdin=subprocess.DEVNULL, stdout=log,
                                  stderr=log).returncode
            log.seek(0)
            assert code == 0, log.read()[-3000:]
        with Kubernetes(network, folder.glob("*.tar")) as made:
            made.add("n1", "n2", "n3")
            [made.desk] = network.add("desk")
            made.route_services(made.desk)
            yield made
