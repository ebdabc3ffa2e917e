import { expect, test } from 'vitest';
import { findValueTest } from './plain-template.ts';

const find = (text: string) => findValueTest({ kind: 'template', text: `first\n${text}`, sourceNames: undefined });

test.each([
  '{% if key > "m" %}{{ absent }}{% endif %}',
  '{% for one in list %}a{% endfor %}',
  '{% assign a = key | slice: 0 %}{{ a }}',
  '{% capture a %}{{ key | base64_encode }}{% endcapture %}{{ a | url_encode }}',
  '{{ key > "m" }}',
  '{{ table[key] }}',
  '{{ [key] }}',
  '{{ key | slice: 3 }}',
  '{{ key | remove: "a" }}',
  '{{ key | replace: "a", "aa" }}',
  `{{ key | replace: '"a', "" }}`,
  '{{ key | replace: guess, "" }}',
  '{{ key | base64_encode | url_encode }}',
  '{{ absent | default: table[key] }}',
  '{{ "a" | indent: pin }}',
])('finds the test in %s', (text) => expect(find(text)).toBe(2));

test.each([
  'postgresql://{{username|url_encode}}:{{password|url_encode}}@db/shop',
  `"shop" "{{ password | replace: '"', '""' }}"`,
  '{{ api["a.b"] | default: "30s" | yaml }} {{- tls.chain | indent: 4 }}',
  '{% raw %}{% if a %}{% endraw %}{% comment %}{{ a | size }}{% endcomment %}',
])('accepts %s as plain', (text) => expect(find(text)).toBeUndefined());
