- name: Start
  expanded: true
  items:
    - name: Quick start
      href: QUICKSTART.md
    - name: From ZooKeeper
      href: MIGRATING.md
    - name: From Orleans
      href: FROM-ORLEANS.md
    - name: Glossary
      href: GLOSSARY.md
- name: Develop
  expanded: true
  items:
    - name: I want to …
      href: DOTNET.md
    - name: Recipes
      href: recipes/README.md
      items:
        - name: Lock
          href: recipes/lock.md
        - name: Re-entrant lock
          href: recipes/reentrant-lock.md
        - name: Read-write lock
          href: recipes/read-write-lock.md
        - name: Multi-lock
          href: recipes/multi-lock.md
        - name: Semaphore
          href: recipes/semaphore.md
        - name: Leader election
          href: recipes/leader-election.md
        - name: Queue
          href: recipes/queue.md
        - name: Counter
          href: recipes/counter.md
        - name: Group
          href: recipes/group.md
        - name: Barrier
          href: recipes/barrier.md
        - name: Partitioner
          href: recipes/partitioner.md
        - name: Registration
          href: recipes/registration.md
        - name: Znode with a time to live
          href: recipes/ttl-node.md
        - name: A root for each application
          href: recipes/roots.md
        - name: Shared value
          href: recipes/shared-value.md
        - name: Tree cache
          href: recipes/tree-cache.md
        - name: Hosting
          href: recipes/hosting.md
        - name: Singleton grain
          href: recipes/singleton.md
        - name: Jobs
          href: recipes/jobs.md
        - name: Lease
          href: recipes/lease.md
    - name: Orleans
      href: ORLEANS.md
    - name: Packages
      href: PACKAGES.md
- name: Operate
  expanded: true
  items:
    - name: Deployment
      href: DEPLOYMENT.md
    - name: Upgrades
      href: UPGRADING.md
    - name: Members
      href: MEMBERSHIP.md
    - name: Namespaces
      href: GRID.md
    - name: Backup and disaster
      href: BACKUP.md
    - name: Monitoring and metrics
      href: MONITORING.md
    - name: Dashboard
      href: DASHBOARD.md
    - name: Storage and recovery
      href: STORAGE.md
    - name: Security
      href: SECURITY.md
    - name: Logins and Kerberos
      href: LOGINS.md
- name: Reference
  expanded: true
  items:
    - name: Command line
      href: CLI.md
    - name: Commands
      href: COMMANDS.md
    - name: Settings
      href: SETTINGS.md
    - name: Limits
      href: LIMITS.md
    - name: Admission
      href: ADMISSION.md
    - name: Messages
      href: MESSAGES.md
    - name: Clients that were tested
      href: CLIENTS.md
    - name: Differences from ZooKeeper
      href: DIVERGENCE.md
    - name: Extensions of the protocol
      href: EXTENSIONS.md
- name: How it works
  expanded: true
  items:
    - name: Architecture
      href: ARCHITECTURE.md
    - name: Where do I change …
      href: CHANGING.md
    - name: Reliability
      href: RELIABILITY.md
    - name: Simulator
      href: SIMULATOR.md
    - name: Performance
      href: PERFORMANCE.md
    - name: Benchmarks
      href: ../benchmarks/RESULTS.md
    - name: Changelog
      href: ../CHANGELOG.md
    - name: Contributing
      href: ../CONTRIBUTING.md
