import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

export interface Link {
  readonly name: string;
  readonly href: string;
}

export function Breadcrumbs({
  links,
  current,
}: {
  readonly links: readonly Link[];
  readonly current: string;
}): JSX.Element {
  return (
    <nav class="breadcrumbs" aria-label="Breadcrumb">
      {links.map(({ name, href }) => (
        <a key={href} href={href}>
          {name}
        </a>
      ))}
      <span>{current}</span>
    </nav>
  );
}

/** Links to the views of one page. `current` is the `href` of the visible one. */
export function Tabs(props: {
  readonly label: string;
  readonly links: readonly Link[];
  readonly current: string;
}): JSX.Element {
  return (
    <nav class="choice" aria-label={props.label}>
      {props.links.map(({ name, href }) => (
        <a key={href} href={href} aria-current={href === props.current ? 'page' : undefined}>
          {name}
        </a>
      ))}
    </nav>
  );
}

export interface LinkRow extends Link {
  readonly notes?: readonly string[];
}

const rowsWithoutFilterMax = 12;
const visibleRowsMax = 200;

/** List of links, with a filter if it is long. */
export function LinkList({ rows }: { readonly rows: readonly LinkRow[] }): JSX.Element {
  const [filter, setFilter] = useState('');
  const matching = rows.filter(({ name, notes = [] }) =>
    [name, ...notes].join(' ').toLowerCase().includes(filter.toLowerCase()),
  );
  return (
    <>
      {rows.length > rowsWithoutFilterMax ? (
        <div class="filter">
          <input
            type="search"
            aria-label="Filter names"
            placeholder={`Filter ${rows.length.toLocaleString()} names`}
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
        </div>
      ) : null}
      <ul class="rows">
        {matching.slice(0, visibleRowsMax).map(({ name, href, notes = [] }) => (
          <li key={href}>
            <a class="row" href={href}>
              <span class="name">{name}</span>
              {notes.map((note) => (note === '' ? null : <span class="about">{note}</span>))}
            </a>
          </li>
        ))}
      </ul>
      {matching.length > visibleRowsMax ? (
        <p class="muted">And {(matching.length - visibleRowsMax).toLocaleString()} more. Filter to find them.</p>
      ) : null}
    </>
  );
}
