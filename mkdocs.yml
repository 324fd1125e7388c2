# "make site" builds the manual with this file. tools/README.md says how.
site_name: ringd
strict: true
use_directory_urls: false # a browser opens no index.html by itself on a local disk
hooks:
  - tools/manual/pages.py
  - tools/manual/dialect.py
  - tools/manual/search_index.py
  - tools/manual/check.py
theme:
  name: null
  custom_dir: tools/manual/theme
plugins: []
markdown_extensions:
  - sane_lists
  - toc:
      permalink: "#"

# Paths begin at the repository's root. Each page of docs/ has to be here.
nav:
  - Start:
      - What ringd is: README.md
      - All pages: docs/README.md
      - Tour: docs/tour.md
      - Installing: docs/install.md
      - Languages: docs/languages.md
  - Concepts:
      - Overview: docs/concepts.md
      - Modelling data: docs/modelling.md
      - Guarantees: docs/promises.md
      - Glossary: docs/glossary.md
  - Develop:
      - Storing data: docs/data.md
      - Retries: docs/retries.md
      - Ranges and indexes: docs/ranges.md
      - Testing an application: docs/testing.md
      - Import and export: docs/bulk.md
      - Strict keys and locks: docs/strict.md
      - Atomic updates: docs/updates.md
      - Transactions: docs/transactions.md
      - Change feeds: docs/feeds.md
      - Topics: docs/topics.md
      - Services: docs/services.md
      - Messages between entities: docs/messages.md
      - Embedding: docs/embedding.md
      - Redis clients: docs/redis.md
      - Redis scripts: docs/redis-scripts.md
      - Redis job queues: docs/redis-queues.md
      - Migrating from Redis: docs/redis-import.md
  - Operate:
      - Checklist for production: docs/production.md
      - Sizing: docs/sizing.md
      - Running a cluster: docs/cluster.md
      - Members: docs/members.md
      - Kubernetes: docs/kubernetes.md
      - Load balancers: docs/proxy.md
      - Security: docs/security.md
      - Certificates: docs/certificates.md
      - Accounts: docs/accounts.md
      - Sharing a cluster: docs/tenants.md
      - Quotas: docs/quotas.md
      - Backups: docs/backup.md
      - Disk snapshots: docs/snapshots.md
      - Sites: docs/sites.md
      - Upgrades: docs/upgrading.md
      - Monitoring: docs/monitoring.md
      - Benchmarking: docs/benchmarks.md
  - Fix:
      - Troubleshooting: docs/troubleshooting.md
      - Runbook of alarms: docs/runbook.md
  - Reference:
      - ringd: docs/ringd.md
      - ringctl: docs/ringctl.md
      - Settings: docs/settings.md
      - Python and TypeScript: docs/libraries.md
      - HTTP API: docs/http.md
      - Bucket types over HTTP: docs/http-types.md
      - Redis commands: docs/redis-commands.md
      - Metrics: docs/metrics.md
      - Events: docs/events.md
      - Memory: docs/memory.md
      - Rules of retries: docs/retries-reference.md
      - Rules of data: docs/data-reference.md
      - Rules of strict keys: docs/strict-reference.md
      - Rules of transactions: docs/transactions-reference.md
      - Rules of ranges and indexes: docs/ranges-reference.md
      - Rules of feeds: docs/feeds-reference.md
      - Rules of the Redis port: docs/redis-reference.md
      - Rules of membership: docs/members-reference.md
      - Rules of accounts: docs/accounts-reference.md
      - Rules of security: docs/security-reference.md
      - Rules of sharing a cluster: docs/tenants-reference.md
      - Rules of backups: docs/backup-reference.md
      - Rules of sites: docs/sites-reference.md
      - Releases: docs/upgrading-reference.md
      - Changelog: CHANGELOG.md
  - Internals:
      - Design: docs/design.md
      - Backlogs: docs/backlogs.md
      - Go packages: docs/packages.md
      - Contributing: CONTRIBUTING.md
      - Benchmark results: bench/RESULTS.md
      - Fault tests: jepsen/RESULTS.md
