# The manual as a website. Run packaging/site/build. The menu comes from docs/README.md.
site_name: triarch VERSION manual # hooks.py fills in the version
docs_dir: ../../docs
site_dir: ../../build/site
use_directory_urls: false # with file://, a browser does not open a directory's index.html
hooks: [hooks.py]
extra_css: [manual.css]
theme:
  name: material
  custom_dir: theme
  font: false # the default fonts come from another host
