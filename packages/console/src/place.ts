import { useEffect, useState } from 'preact/hooks';

/**
 * A parsed route, such as `#/secrets/team/app?version=2`. Routes contain secret names, so they use the URL fragment,
 * which browsers do not send to servers.
 */
export interface Place {
  readonly room: string;
  /** Decoded path segments after the section. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
}

export function placeOf(hash: string): Place {
  const [path = '', query = ''] = hash.replace(/^#\/?/, '').split('?', 2);
  const [room = '', ...parts] = path.split('/').map(decoded);
  return { room, parts, query: new URLSearchParams(query) };
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    // Treat invalid percent-encoding as literal text.
    return part;
  }
}

/** Builds a hash link, encoding each segment. An empty last segment denotes a folder. */
export function linkTo(
  room: string,
  parts: readonly string[] = [],
  query: { readonly [name: string]: string } = {},
): string {
  const search = new URLSearchParams(query);
  return `#/${[room, ...parts].map(encodeURIComponent).join('/')}${search.size > 0 ? `?${search}` : ''}`;
}

/** Splits a path such as `team/app/` into segments for `buildLink`. */
export function partsOf(path: string): readonly string[] {
  return path.split('/');
}

export function usePlace(): Place {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const moved = (): void => setHash(location.hash);
    addEventListener('hashchange', moved);
    return () => removeEventListener('hashchange', moved);
  }, []);
  return placeOf(hash);
}

export function go(link: string): void {
  location.hash = link;
}
