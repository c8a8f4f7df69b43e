- name: Manual
  href: docs/
  topicHref: docs/start/ways.md
- name: API
  href: api/
