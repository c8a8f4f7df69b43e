- name: Start
  expanded: true
  items:
    - name: Which way do I run it?
      href: start/ways.md
    - name: Guarantees
      href: start/guarantees.md
    - name: Glossary
      href: start/glossary.md
- name: The service
  expanded: true
  items:
    - name: Quick start
      href: service/quickstart.md
    - name: Deployment
      href: service/deployment.md
    - name: Members
      href: service/members.md
    - name: Security
      href: service/security.md
    - name: Storage
      href: service/storage.md
    - name: Backup and restore
      href: service/backup.md
    - name: Monitoring
      href: service/monitoring.md
    - name: Upgrades
      href: service/upgrades.md
    - name: Namespaces
      href: service/namespaces.md
    - name: From ZooKeeper
      href: service/from-zookeeper.md
    - name: Trouble
      href: service/troubleshooting.md
- name: With Orleans
  expanded: true
  items:
    - name: Quick start
      href: orleans/quickstart.md
    - name: Znodes and sessions as grains
      href: orleans/grains.md
    - name: Your own silos, with disks
      href: orleans/disks.md
    - name: The log in your grain storage
      href: orleans/grain-storage.md
    - name: Singleton grains
      href: orleans/singleton-grains.md
    - name: Orleans' providers
      href: orleans/providers.md
    - name: Your silos on Kubernetes
      href: orleans/kubernetes.md
- name: Any .NET application
  expanded: true
  items:
    - name: Quick start
      href: app/quickstart.md
    - name: Locks
      href: app/locks.md
    - name: Fenced transactions
      href: app/fenced-transactions.md
    - name: Jobs
      href: app/jobs.md
    - name: Singletons
      href: app/singletons.md
    - name: Tenants
      href: app/tenants.md
    - name: Tests
      href: app/tests.md
    - name: Production
      href: app/production.md
    - name: Trouble
      href: app/troubleshooting.md
- name: Reference
  expanded: true
  items:
    - name: The .NET client
      href: reference/client.md
    - name: Recipes
      href: reference/recipes.md
    - name: The command line
      href: reference/commands.md
    - name: Dashboard
      href: reference/dashboard.md
    - name: Settings
      href: reference/settings.md
    - name: Limits
      href: reference/limits.md
    - name: Messages
      href: reference/messages.md
    - name: Extensions of the protocol
      href: reference/protocol.md
    - name: Differences from ZooKeeper 3.9
      href: reference/differences.md
    - name: Changelog
      href: ../CHANGELOG.md
- name: Inside
  expanded: true
  items:
    - name: Architecture
      href: inside/architecture.md
    - name: The simulator
      href: inside/simulator.md
    - name: Performance
      href: inside/performance.md
    - name: Results
      href: ../benchmarks/RESULTS.md
    - name: Where do I change …
      href: inside/changing.md
    - name: Contributing
      href: ../CONTRIBUTING.md
