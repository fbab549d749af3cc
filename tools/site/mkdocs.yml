# The documentation as a website, built by tools/site/build. hooks.py adds the pages that are outside of docs/.
site_name: Trinamo
site_description: DynamoDB as a real distributed system that fits in your hand
site_url: !ENV SITE_URL  # tools/release sets both
repo_url: !ENV REPOSITORY_URL
docs_dir: ../../docs
site_dir: ../../build/site
hooks:
  - hooks.py
  - redirects.py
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
  logo: icon.svg
  favicon: icon.svg
  palette:
    primary: white
  features:
    - content.code.copy
    - navigation.footer
    - navigation.top
    - search.highlight
extra_css:
  - site.css
plugins:
  - search:
      separator: '[\s\-,:=.()\[\]"/]+'  # so that batch_get finds orders.batch_get(keys)
  - mkdocstrings:
      handlers:
        python:
          paths: [../../actors, ../../client, ../../runtime, ../../tools]
          options:
            show_root_heading: true
            heading_level: 3
            filters: ['!^_', '!^(actions|clause|dice|of|render)$']  # private, or used only between the client's own classes
            inherited_members: true
            show_if_no_docstring: false  # the docstring of a class describes its fields
            show_overloads: false
            line_length: 100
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
  - Overview: index.md
  - Get started:
      - Installation: start/install.md
      - Tutorial: start/tutorial.md
      - Which tool to use: start/which-tool.md
  - Run your tests:
      - Python and pytest: testing/pytest.md
      - Fixtures and routing in detail: testing/fixtures.md
      - Coming from moto or DynamoDB Local: testing/moto.md
      - A suite for moto in detail: testing/moto-details.md
      - JavaScript and TypeScript: testing/javascript.md
      - JavaScript in detail: testing/javascript-details.md
      - Java, Go and any command: testing/run.md
      - Sandboxes: testing/sandboxes.md
      - Tables from templates: testing/templates.md
      - Examples: testing/examples.md
  - Find bugs:
      - Inject faults: bugs/faults.md
      - Faults in detail: bugs/faults-details.md
      - Simulate concurrent callers: bugs/simulate.md
      - simulate in detail: bugs/simulate-details.md
      - Chaos: bugs/chaos.md
      - Chaos in detail: bugs/chaos-details.md
      - The adviser: bugs/adviser.md
      - Findings, SARIF and baselines: bugs/findings.md
      - Findings in detail: bugs/findings-details.md
      - Checking the deployment: bugs/deployment.md
      - Continuous integration: bugs/ci.md
  - Use the async client:
      - The async client: client/guide.md
      - Values, classes and expressions: client/values.md
      - Entities: client/entities.md
      - Existing tables: client/existing-tables.md
      - Services, retries and AWS: client/services.md
  - Run a server:
      - The dev cluster: server/dev-cluster.md
      - The dev cluster in detail: server/dev-cluster-details.md
      - The console: server/console.md
      - The command line: server/cli.md
      - Containers: server/containers.md
      - Nodes on several machines: server/nodes.md
      - DynamoDB or ScyllaDB as the backend: server/upstream.md
      - Copying tables: server/copy.md
  - Use DynamoDB's features:
      - Tables and their settings: dynamodb/tables.md
      - Transactions: dynamodb/transactions.md
      - Streams and triggers: dynamodb/triggers.md
      - Regions and global tables: dynamodb/regions.md
      - Backups and PITR: dynamodb/backups.md
      - Export and import: dynamodb/export-import.md
      - Capacity and auto scaling: dynamodb/capacity.md
      - Usage and cost: dynamodb/usage.md
      - Permissions and least privilege: dynamodb/permissions.md
  - Reference:
      - Commands and flags: reference/flags.md
      - Options for pytest: reference/pytest.md
      - All faults: reference/faults.md
      - Rules: reference/rules.md
      - The control API: reference/control-api.md
      - trinamo.client: reference/client.md
      - trinamo.testing: reference/testing.md
      - Environment variables: reference/variables.md
      - Troubleshooting: reference/troubleshooting.md
      - Differences from AWS: reference/differences.md
      - Glossary: reference/glossary.md
      - Performance: reference/performance.md
      - Results on real projects: reference/real-projects.md
      - Upgrading: reference/upgrading.md
      - Changelog: changelog.md
  - How it works:
      - Architecture: architecture.md
      - Storage: design/storage.md
      - Raft: design/raft.md
      - Evaluation: design/evaluation.md
      - Routing: design/routing.md
      - Clients: design/clients.md
      - How transactions commit: design/transactions.md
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
      - How Trinamo is tested: design/simulation.md
      - Benchmark commands: design/benchmarks.md
      - Virtual threads: design/virtual-threads.md
      - How simulate works: design/simulate.md
      - Finding bugs: design/finding-bugs.md
      - Adapters: design/adapters.md
  - Security: security.md
  - Contributing: contributing.md
