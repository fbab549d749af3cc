# The documentation as a website, built by tools/site/build. hooks.py adds the pages that are outside of docs/.
site_name: Trinamo
site_description: DynamoDB as a real distributed system that fits in your hand
docs_dir: ../../docs
site_dir: ../../build/site
hooks:
  - hooks.py
strict: true
exclude_docs: |
  examples/__pycache__/
theme:
  name: material
  font: false
  features:
    - content.code.copy
    - navigation.sections
    - navigation.top
    - search.highlight
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [../../actors, ../../client, ../../runtime, ../../tools]
          options:
            show_root_heading: true
            filters: ['!^_']
            show_root_full_path: false
            show_source: false
            members_order: source
            docstring_section_style: list
            separate_signature: true
markdown_extensions:
  - admonition
  - tables
  - sane_lists  # a list may begin with another number than 1
  - toc:
      permalink: true
  - pymdownx.highlight
  - pymdownx.superfences
nav:
  - Trinamo: index.md
  - First steps: first-steps.md
  - Tutorial: tutorial.md
  - Guides:
      - Testing: testing.md
      - Coming from moto or DynamoDB Local: moto.md
      - Running any test suite: run.md
      - Containers and CI: ci.md
      - Chaos: chaos.md
      - Permissions: permissions.md
      - Sandboxes: sandboxes.md
      - Advice: advice.md
      - Findings, SARIF and baselines: findings.md
      - Usage and cost: usage.md
      - Faults: faults.md
      - Capacity and throttling: capacity.md
      - Auto scaling: auto-scaling.md
      - Regions: regions.md
      - Transactions: transactions.md
      - Tables and their settings: tables.md
      - Backups: backups.md
      - The async client: client.md
      - Templates: templates.md
      - Triggers: triggers.md
      - Kinesis: kinesis.md
      - Export and import: export-import.md
      - Copying tables: copy.md
      - Beyond one machine: beyond-one-machine.md
      - Console: console.md
      - The command line: cli.md
      - Several machines: nodes.md
      - Upgrading: upgrading.md
      - The simulator: simulator.md
      - Examples: examples.md
  - Reference:
      - The server: server.md
      - The control API: control-api.md
      - The client: reference/client.md
      - Clusters in tests: reference/testing.md
      - Compatibility: compatibility.md
      - Limits and platforms: limits.md
      - Glossary: glossary.md
      - Deprecations: deprecations.md
      - Performance: performance.md
      - Benchmarks: benchmarks.md
  - How it works:
      - Architecture: architecture.md
      - Storage: design/storage.md
      - Raft: design/raft.md
      - Evaluation: design/evaluation.md
      - Routing: design/routing.md
      - Clients: design/clients.md
      - Transactions: design/transactions.md
      - Capacity: design/capacity.md
      - Splits: design/splits.md
      - Membership and placement: design/membership.md
      - Processes: design/processes.md
      - Change feed: design/change-feed.md
      - Backups: design/backups.md
      - Regions: design/regions.md
      - Strong consistency: design/strong.md
      - Time: design/time.md
      - Spares: design/spares.md
      - Simulation: design/simulation.md
      - Finding bugs: design/finding-bugs.md
  - Contributing: contributing.md
  - Changes: changelog.md
