import type { JSX } from 'preact';

/** Names the spellings of a path that a search used. */
export function SearchedPaths({
  paths,
  suffix,
}: {
  readonly paths: readonly string[];
  readonly suffix?: string;
}): JSX.Element | null {
  if (paths.length === 0) return null;
  return (
    <p class="muted path">
      Searched for {paths.map((path, index) => [index === 0 ? '' : ', ', <code key={path}>{path}</code>])}
      {suffix}.
    </p>
  );
}
