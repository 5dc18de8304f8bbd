site_name: Seriatim
site_description: A messaging bus with a sequencer and a deterministic matching engine.
use_directory_urls: false  # so that the site also opens from the file system

theme:
  name: material
  font: false  # system fonts: the site loads nothing from the network
  icon:
    logo: material/format-list-numbered
  palette:
    primary: blue grey
    accent: indigo
  features: [navigation.footer, navigation.sections, search.highlight]

hooks: [docs/_site/reference.py]
exclude_docs: |
  *.py
  __pycache__/
extra_css: [_site/style.css]

markdown_extensions:
  - def_list
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

nav:
  - Overview: index.md
  - Start:
      - start/tutorial.md
      - start/failover-tutorial.md
  - Concepts:
      - concepts/architecture.md
      - concepts/cluster.md
      - concepts/failover.md
      - concepts/back-pressure.md
      - concepts/guarantees.md
      - concepts/matching.md
      - concepts/funds.md
      - concepts/glossary.md
  - Guides:
      - guides/python-client.md
      - guides/typed-events.md
      - guides/rust-and-c.md
      - guides/java.md
      - guides/fix.md
      - guides/http.md
      - guides/http-bot.md
      - guides/encryption.md
      - guides/grpc-fallback.md
      - guides/market-data.md
      - guides/messages.md
      - guides/recorder.md
      - guides/instruments.md
      - guides/funds.md
      - guides/customers.md
      - guides/sinks.md
      - guides/journal-questions.md
      - guides/moments.md
      - guides/importing.md
      - guides/backtests.md
      - guides/simulator.md
      - guides/failover-tests.md
      - guides/failover-drill.md
      - guides/aeron.md
  - Operations:
      - Set up:
          - operations/running.md
          - operations/venue-file.md
          - operations/cluster.md
          - operations/growing.md
          - operations/security.md
          - operations/network.md
          - operations/sizing.md
      - Day to day:
          - operations/administration.md
          - operations/calendars.md
          - operations/reloading.md
          - operations/settings.md
          - operations/services.md
          - operations/journal.md
          - operations/retention.md
          - operations/snapshots.md
          - operations/certificates.md
          - operations/upgrading.md
      - When something fails:
          - operations/troubleshooting.md
          - operations/membership.md
          - operations/disaster-recovery.md
          - operations/clocks.md
  - Reference:
      - reference/commands.md
      - reference/python-api.md
      - reference/reject-reasons.md
      - reference/engine-limits.md
      - reference/amendments.md
      - reference/python-client.md
      - reference/java-client.md
      - reference/fix-gateway.md
      - reference/fix-messages.md
      - reference/http-gateway.md
      - reference/http.md
      - reference/market-data.md
      - reference/recorder.md
      - reference/sinks.md
      - reference/moments.md
      - reference/importing.md
      - reference/backtests.md
      - reference/simulator.md
      - reference/protocol.md
      - reference/rows.md
      - reference/tables.md
      - reference/codecs.md
      - reference/settings.md
      - reference/access.md
      - reference/storage.md
      - reference/supervisor.md
      - reference/cluster.md
      - reference/certificates.md
      - reference/member-errors.md
      - reference/separate-processes.md
      - reference/services.md
      - reference/performance.md
      - reference/network.md
      - reference/metrics.md
  - Internals:
      - internals/source-tree.md
      - internals/contributing.md
      - internals/extending.md
      - internals/dependencies.md
      - internals/aeron.md
      - internals/follower.md
      - internals/cluster-settings.md
      - internals/journal-format.md
      - internals/snapshot-format.md
      - internals/seal-format.md
      - internals/event-log-format.md
      - internals/checkpoint-format.md
