"""The image, and Helm's and Kustomize's manifests: before a real API server, then on a cluster of three nodes."""

import contextlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from lab import kubernetes, machines, servers, suite, tools
from lab.kubernetes import three_nodes
from lab.scenarios import tls_writer

SUITES = [suite.Suite("kubernetes", part="deployment", minutes=60, alone="long")]
NEEDS = ["buildah", "containerd", "runc", "containernetworking-plugins", "iptables", "etcd-server", "curl"]

CHART = "deploy/helm/coord"
# The chart, with the choice that it demands.
OPEN = (CHART, "--set=settings.AllowAnonymous=any")
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-coord-5}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""
CERTIFICATES = {"tls.crt": "silos.pem", "tls.key": "silos-key.pem", "ca.crt": "ca.pem"}


def test_rendered():
    """what Helm and Kustomize render is accepted by the API server, without a warning"""
    with kubernetes.ApiServer() as server:
        server.helm("lint", "--strict", *OPEN)
        rendered = {
            "helm": server.helm("template", "coord", *OPEN),
            "helm, standalone": server.helm(
                "template", "coord", *OPEN, "--set", "host=standalone,clientCertificates.secret=c", "--set",
                "antiAffinity=preferred,settings.TickTimeMs=1000,storage.className=fast,podAnnotations.a=b"),
            "helm, ports": server.helm(
                "template", "coord", *OPEN, "--set", "namespacePorts.first=2200,namespacePorts.last=2219"),
            "kustomize": server.run("kustomize", "build", "deploy/kubernetes/cluster"),
            "kustomize, standalone": server.run("kustomize", "build", "deploy/kubernetes/standalone"),
        }
        for name, text in rendered.items():
            said = server.kubectl("apply", "--dry-run=server", "--validate=strict", "--filename=-", text=text)
            assert said.count("(server dry run)") == len(said.splitlines()) == 5, f"{name}: {said}"
        said = server.helm("install", "coord", *OPEN, "--set", "host=standalone,replicas=5", code=1)
        assert "every silo votes" in said, said
        said = server.helm("template", "coord", *OPEN, "--values=-", text="settings: {MaxUnsentBytes: 134217728}")
        assert '"134217728"' in said, said
        assert "no longer use a database" in server.helm("install", "coord", *OPEN, "--set=database.secret=db", code=1)
        server.helm("install", "coord", *OPEN, "--set", "voters=1,replicas=1")
        assert "only one silo" in server.helm("upgrade", "coord", *OPEN, "--set", "voters=1,replicas=3", code=1)
        server.helm("upgrade", "coord", *OPEN, "--set", "voters=3,replicas=5")
        for change in ("voters=5,replicas=5", "voters=3,replicas=3,host=standalone"):
            said = server.helm("upgrade", "coord", *OPEN, "--set", change, code=1)
            assert "began with host=orleans and voters=3" in said, said
        upgrade = ("upgrade", "coord", *OPEN, "--set", "voters=3", "--set")
        assert "would delete silos" in server.helm(*upgrade, "replicas=4", code=1)
        server.kubectl("create", "serviceaccount", "default")
        server.kubectl("label", "namespace", "coord", "pod-security.kubernetes.io/enforce-")
        server.kubectl("run", "coord-5", "--image=coord")
        set_ready(server, "coord-5", "True")
        assert "coord-5, which is still a member" in server.helm(*upgrade, "replicas=4,confirmScaleDown=true", code=1)
        set_ready(server, "coord-5", "False")
        server.kubectl("patch", "statefulset", "coord", "--subresource=status", "--type=merge",
                       '--patch={"status": {"replicas": 5, "readyReplicas": 4}}')
        server.helm(*upgrade, "replicas=4,confirmScaleDown=true")
        server.kubectl("patch", "statefulset", "coord", "--subresource=status", "--type=merge",
                       '--patch={"status": {"replicas": 4, "readyReplicas": 3}}')
        assert "Only 3 of 4 silos are ready" in server.helm(*upgrade, "replicas=4", code=1)
        server.helm(*upgrade, "replicas=4,updateStrategy=OnDelete")
        server.kubectl("create", "--filename=-", text=CLAIM)
        assert "kubectl delete pvc data-coord-5" in server.helm(*upgrade, "replicas=5,updateStrategy=OnDelete", code=1)
        # No controller runs here that would release it.
        server.kubectl("patch", "pvc", "data-coord-5", '--patch={"metadata": {"finalizers": null}}')
        server.kubectl("delete", "pvc", "data-coord-5")
        server.helm(*upgrade, "replicas=5,updateStrategy=OnDelete")


def set_ready(server, pod, status):
    server.kubectl("patch", "pod", pod, "--subresource=status", "--type=merge",
                   f'--patch={{"status": {{"conditions": [{{"type": "Ready", "status": "{status}"}}]}}}}')


def render(values, template, chart=OPEN):
    """One file of the chart, with values as a file has them."""
    done = subprocess.run(
        [tools.find("helm", "kubernetes-helm"), "template", "coord", *chart, "--namespace=ns",
         "--kube-version=1.31.0", "--values=-", f"--show-only=templates/{template}.yaml"],
        input=values, capture_output=True, text=True, cwd=servers.REPOSITORY)
    assert done.returncode == 0, done.stderr
    return " ".join(done.stdout.split())


def test_cluster_values():
    """chart values: the first members are listed by their pods' names"""
    pods = render("{}", "statefulset")
    assert "Coord__Cluster, value: \"coord-1.coord-silos.ns.svc,coord-2." in pods and "ReplicaId" not in pods, pods


def test_replacement_values():
    """chart values: members replace themselves, unless a setting or the host rules that out"""
    assert 'Coord__ReplaceLostMember, value: "true"' in render("{}", "statefulset")
    pods = render("settings: {ReplaceLostMember: false}", "statefulset")
    assert pods.count("ReplaceLostMember") == 1 and '"Coord__ReplaceLostMember", value: "false"' in pods, pods
    assert "ReplaceLostMember" not in render("host: standalone", "statefulset")


def test_anonymous_values():
    """chart values: the user must say who is served, also with the network policy"""
    for login in ("clientCertificates: {secret: theirs}", "settings: {RequireAuth: sasl}"):
        assert "AllowAnonymous" not in render(login, "statefulset", [CHART])
    pods = render("settings: {AllowAnonymous: 10.0.0.0/8}", "statefulset", [CHART])
    assert pods.count("AllowAnonymous") == 1 and '"Coord__AllowAnonymous", value: "10.0.0.0/8"' in pods, pods
    try:
        said = render("{}", "statefulset", [CHART])
    except AssertionError as refusal:
        assert "settings.AllowAnonymous" in str(refusal), refusal
    else:
        raise AssertionError(f"every pod may connect: {said}")


def test_anonymous_bases():
    """Kustomize's bases leave it to the user's config map who is served"""
    for base in ("cluster", "standalone"):
        built = subprocess.run([tools.find("kustomize"), "build", f"deploy/kubernetes/{base}"], check=True,
                               capture_output=True, text=True, cwd=servers.REPOSITORY).stdout
        assert "AllowAnonymous" not in built and "name: coord-settings" in built, built


def test_namespace_port_values():
    """chart values: a range of ports for namespaces is in the Service and in the network policy"""
    assert "namespace-" not in render("{}", "services") and "endPort" not in render("namespacePorts: null", "network")
    ports = "namespacePorts: {first: 2200, last: 2202}"
    assert render(ports, "services").count("name: namespace-220") == 3
    assert "{port: grains} - {port: 2200, endPort: 2202}" in render(ports, "network")
    for values, cause in [
        ("namespacePorts: {first: 2800, last: 2900}", "contains 2888"), ("namespacePorts: {first: 2200}", "last"),
        ("namespacePorts: {first: 2201, last: 2200}", "first <= last"), (ports + "\nhost: standalone", "host=orleans"),
    ]:
        try:
            said = render(values, "services")
        except AssertionError as refusal:
            assert cause in str(refusal), refusal
        else:
            raise AssertionError(f"{values} was accepted: {said}")


def test_backup_values():
    """chart values: backups get credentials, a service account or a volume"""
    assert "envFrom: - secretRef: {name: keys}" in render("backup: {credentialsSecret: keys}", "statefulset")
    role = "serviceAccount: {create: true, annotations: {eks.amazonaws.com/role-arn: arn}}"
    assert "eks.amazonaws.com/role-arn: arn" in render(role, "account")
    assert "serviceAccountName: coord " in render(role, "statefulset")
    assert "serviceAccountName: mine " in render("serviceAccount: {name: mine}", "statefulset")
    volume = "backup: {volume: {persistentVolumeClaim: {claimName: shared}}}"
    pods = render(volume, "statefulset")
    assert "- name: backup persistentVolumeClaim: claimName: shared" in pods, pods
    assert "{name: backup, mountPath: /backup}" in pods and "{name: Coord__Backup__To, value: /backup}" in pods, pods
    assert render(volume + "\nsettings: {'Backup:To': /backup/a}", "statefulset").count("Coord__Backup__To") == 1
    # `helm upgrade --reuse-values` has no values for sections that the installed chart lacked.
    pods = render("{backup: null, serviceAccount: null}", "statefulset")
    assert "backup" not in pods and "serviceAccountName" not in pods, pods


def test_admin_tls_values():
    """chart values: the monitor and the probes use HTTPS whenever the admin port does"""
    monitor = "serviceMonitor: {enabled: true}\n"
    assert "https" not in render(monitor, "monitor")
    for setting in ("AdminTls: true", "admintls: 'True'", "ClientTls__Only: true"):
        values = monitor + f"settings: {{{setting}}}"
        said = render(values, "monitor")
        assert "scheme: https" in said and "name: coord-certificates" in said and "serverName: coord.ns" in said, said
        pods = render(values, "statefulset")
        assert pods.count("scheme: HTTPS") == 3 and "Coord__ClientTls__Certificate" in pods, pods
    assert "name: theirs" in render(monitor + "clientCertificates: {secret: theirs}", "monitor")


@contextlib.contextmanager
def site():
    """Three nodes with the image and certificates of docs/service/deployment.md."""
    # `./coord cert` runs where no package feed can be reached.
    servers.build(servers.program_of("tools/Orleans.Coord.Cli"))
    with three_nodes() as made, tempfile.TemporaryDirectory() as folder:
        certificates = Path(folder) / "certs"
        made.run("./coord", "cert", certificates, "silos,coord.coord")
        made.run("./coord", "cert", certificates, "--client", "app")
        made.kubectl("create", "secret", "generic", "coord-certificates",
                     *(f"--from-file={key}={certificates / file}" for key, file in CERTIFICATES.items()))
        made.desk.run("mkdir", "/root/certs")
        for file in ("ca.pem", "app.pem", "app-key.pem"):
            made.desk.put(certificates / file, f"/root/certs/{file}")
        yield made


def rolled_out(made):
    try:
        made.kubectl("rollout", "status", "statefulset/coord", "--timeout=300s")
    except AssertionError as failure:
        raise AssertionError(f"{failure}\n{made.told()}") from None


def check_chart(made, *settings, loses_volume=False):
    """Installs the chart, and changes all that runs while an application writes."""
    made.fresh_disks()
    words = ["coord", CHART, "--set", "clientCertificates.secret=coord-certificates", *settings]
    # The nodes' files are in memory.
    words += ["--set", "settings.TemporaryData=true"]
    made.helm("install", *words, "--set", "image.tag=first")
    rolled_out(made)
    places = made.kubectl("get", "pods", "--output=jsonpath={.items[*].spec.nodeName}").split()
    assert sorted(places) == ["n1", "n2", "n3"], places
    with tls_writer.writes(made.desk, "coord.coord:2181") as goes_on:
        made.helm("upgrade", *words, "--set", "image.tag=second")
        rolled_out(made)
        images = made.kubectl("get", "pods", "--output=jsonpath={.items[*].spec.containers[0].image}").split()
        assert all(image.endswith("coord:second") for image in images) and len(images) == 3, images
        goes_on()
        drain = ["drain", "--delete-emptydir-data", "--ignore-daemonsets"]
        made.kubectl(*drain, "n1", "--timeout=120s")
        goes_on()
        said = made.kubectl(*drain, "n2", "--timeout=10s", code=1)
        assert "would violate the pod's disruption budget" in said, said
        made.kubectl("uncordon", "n1", "n2")
        rolled_out(made)
        if loses_volume:
            made.lose_volume("coord-2")
            goes_on()
    made.helm("uninstall", "coord", "--wait")


def test_standalone(made):
    """the ensemble alone, by Helm: upgraded, and a node drained, while an application writes"""
    check_chart(made, "--set", "host=standalone")


def test_cluster(made):
    """the same with the default: silos of an Orleans cluster, of which one loses its volume"""
    check_chart(made, loses_volume=True)


def test_kustomize(made):
    """the cluster by Kustomize, with an image of one's own"""
    made.fresh_disks()
    with tempfile.TemporaryDirectory() as folder:
        base = os.path.relpath(servers.REPOSITORY / "deploy/kubernetes/cluster", os.path.realpath(folder))
        made.kubectl("create", "configmap", "coord-settings", "--from-literal=Coord__AllowAnonymous=10.0.1.0/24",
                     "--from-literal=Coord__TemporaryData=true")
        (Path(folder) / "kustomization.yaml").write_text(
            f"resources: [{base}]\nimages: [{{name: coord, newName: docker.io/library/coord, newTag: first}}]\n")
        made.kubectl("apply", "--kustomize", folder)
        rolled_out(made)
        made.kubectl("delete", "--kustomize", folder)


if __name__ == "__main__":
    machines.contain()
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("kubernetes")
    suite.run_tests(report, options.match,
                    [test_cluster_values, test_backup_values, test_admin_tls_values, test_namespace_port_values,
                     test_replacement_values, test_anonymous_values, test_anonymous_bases, test_rendered])
    suite.run_with(site(), report, options.match, [test_standalone, test_cluster, test_kustomize])
    sys.exit(report.finish())
