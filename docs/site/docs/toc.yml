- name: Start
  expanded: true
  items:
    - name: Quick start
      href: QUICKSTART.md
    - name: Which way do I run it?
      href: MODES.md
    - name: Glossary
      href: GLOSSARY.md
- name: Develop
  expanded: true
  items:
    - name: With PostgreSQL
      href: POSTGRES.md
    - name: The .NET guide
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
        - name: Singletons
          href: recipes/singleton.md
        - name: Jobs
          href: recipes/jobs.md
        - name: Lease
          href: recipes/lease.md
        - name: Fenced transactions
          href: recipes/fenced-transactions.md
    - name: Orleans
      href: ORLEANS.md
    - name: The log in grain storage
      href: GRAIN-STORAGE.md
    - name: The grid
      href: GRID.md
    - name: Tenants
      href: TENANTS.md
- name: Operate
  expanded: true
  items:
    - name: Deployment
      href: DEPLOYMENT.md
    - name: An application on Kubernetes
      href: KUBERNETES.md
    - name: Sizing
      href: SIZING.md
    - name: Something is wrong
      href: TROUBLESHOOTING.md
    - name: Members
      href: MEMBERSHIP.md
    - name: Monitoring
      href: MONITORING.md
    - name: Dashboard
      href: DASHBOARD.md
    - name: Backup and disaster
      href: BACKUP.md
    - name: Storage
      href: STORAGE.md
    - name: Upgrades
      href: UPGRADING.md
    - name: Security
      href: SECURITY.md
- name: Move in
  expanded: true
  items:
    - name: From ZooKeeper
      href: MIGRATING.md
    - name: Differences from ZooKeeper
      href: DIVERGENCE.md
    - name: From another Orleans clustering
      href: MOVING-IN.md
- name: How it works
  expanded: true
  items:
    - name: Guarantees
      href: RELIABILITY.md
    - name: Under load
      href: ADMISSION.md
    - name: Architecture
      href: ARCHITECTURE.md
    - name: Simulator
      href: SIMULATOR.md
    - name: Performance
      href: PERFORMANCE.md
    - name: Benchmarks
      href: ../benchmarks/RESULTS.md
    - name: Where do I change …
      href: CHANGING.md
    - name: Contributing
      href: ../CONTRIBUTING.md
- name: Reference
  expanded: true
  items:
    - name: Command line
      href: CLI.md
    - name: Settings
      href: SETTINGS.md
    - name: Limits
      href: LIMITS.md
    - name: Messages
      href: MESSAGES.md
    - name: Extensions of the protocol
      href: EXTENSIONS.md
    - name: Changelog
      href: ../CHANGELOG.md
