# The site of "make docs". pages.py supplies the pages and the navigation.
site_name: raftmq
docs_dir: theme
site_dir: ../../dist/site
use_directory_urls: false
hooks: [pages.py]

extra:
  source_url: https://github.com/raftmq/raftmq/tree/main # for links to files that are not pages

theme:
  name: material
  font: false # the site loads nothing from other hosts
  features: [content.code.copy, navigation.footer, navigation.tabs, navigation.sections, search.highlight]
  palette:
    - {media: "(prefers-color-scheme)"} # without it, the browser keeps the colours of the first visit
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: indigo}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: indigo}
extra_css: [manual.css]

plugins:
  - search

markdown_extensions:
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # the same anchors as on GitHub

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
