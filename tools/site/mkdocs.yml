# The documentation as a website, built by tools/site/build. hooks.py adds the pages that are outside of docs/.
site_name: Trinamo
site_description: DynamoDB as a real distributed system that fits in your hand
docs_dir: ../../docs
site_dir: ../../build/site
hooks:
  - hooks.py
strict: true
validation:
  omitted_files: warn
  anchors: warn
exclude_docs: |
  __pycache__/
  node_modules/
theme:
  name: material
  font: false
  features:
    - content.code.copy
    - navigation.sections
    - navigation.top
    - search.highlight
extra_css:
  - site.css
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [../../actors, ../../client, ../../runtime, ../../tools]
          options:
            show_root_heading: true
            heading_level: 3
            filters: ['!^_', '!^(actions|clause|dice|of|render)$']  # private, or used only between the client's own classes
            inherited_members: true
            show_if_no_docstring: true
            show_bases: false
            show_attribute_values: false
            show_signature_annotations: true
            show_root_full_path: false
            show_source: false
            members_order: alphabetical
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
  - The guide:
      - Installation: install.md
      - Tutorial: tutorial.md
      - Coming from moto or DynamoDB Local: moto.md
      - JavaScript and TypeScript: javascript.md
      - Chaos: chaos.md
      - Findings, SARIF and baselines: findings.md
      - Continuous integration: ci.md
      - Simulating concurrent callers: simulate.md
  - Run your tests:
      - Python and pytest: testing.md
      - Tables that only moto accepts: moto-tables.md
      - Java: java.md
      - Go: go.md
      - Any command with trinamo run: run.md
      - Sandboxes: sandboxes.md
      - Tables from templates: templates.md
      - Settled and realistic mode: modes.md
      - Examples: examples.md
  - Find bugs:
      - Faults: faults.md
      - Advice: advice.md
      - Tests that mock the SDK: mocks.md
      - Results on real projects: real-projects.md
  - Check capacity, cost and permissions:
      - Capacity and throttling: capacity.md
      - Auto scaling: auto-scaling.md
      - Usage and cost: usage.md
      - Permissions and least privilege: permissions.md
      - Checking the deployment: deployment.md
  - Use DynamoDB's features:
      - Tables and their settings: tables.md
      - Transactions: transactions.md
      - Streams and triggers: triggers.md
      - Regions and global tables: regions.md
      - Backups and PITR: backups.md
      - Export and import: export-import.md
  - Run a server:
      - The server: server.md
      - Containers: containers.md
      - The console: console.md
      - The command line: cli.md
      - Nodes on several machines: nodes.md
      - Copying tables: copy.md
      - DynamoDB or ScyllaDB as the backend: beyond-one-machine.md
  - Reference:
      - Commands and flags: reference/flags.md
      - Options for pytest: reference/pytest.md
      - Routing under pytest: reference/routing.md
      - Fixtures and mocks in detail: reference/fixtures.md
      - A suite for moto in detail: reference/moto.md
      - JavaScript in detail: reference/javascript.md
      - Chaos in detail: reference/chaos.md
      - Options of simulate: reference/simulate.md
      - Rules: reference/rules.md
      - Findings in detail: reference/findings.md
      - The deployment check: reference/deployment.md
      - All faults: reference/faults.md
      - Control routes: reference/routes.md
      - Triggers in sandboxes: reference/sandbox-triggers.md
      - Table updates: reference/table-updates.md
      - The async client: client.md
      - trinamo.client: reference/client.md
      - Values and classes: reference/client-values.md
      - Entities: reference/client-entities.md
      - The client in a service: reference/client-services.md
      - Client errors and retries: reference/client-retries.md
      - The client on AWS: reference/client-aws.md
      - trinamo.testing: reference/testing.md
      - The control API: control-api.md
      - Missing wheels: reference/wheels.md
      - Differences from AWS: differences.md
      - Performance: performance.md
      - Glossary: glossary.md
      - Upgrading: upgrading.md
      - Changelog: changelog.md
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
      - Tables and authorization: design/tables.md
      - Spares: design/spares.md
      - The data of tests: design/test-data.md
      - The simulator: simulator.md
      - Simulation: design/simulation.md
      - Virtual threads: design/virtual-threads.md
      - Simulating users' code: design/simulate.md
      - Finding bugs: design/finding-bugs.md
      - Adapters: design/adapters.md
  - Contributing: contributing.md
