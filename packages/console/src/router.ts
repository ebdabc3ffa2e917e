import { useEffect, useState } from 'preact/hooks';

/**
 * A parsed route, such as `#/secrets/team/app?version=2`. Routes contain secret names, so they use the URL fragment,
 * which browsers do not send to servers.
 */
export interface HashRoute {
  readonly section: string;
  /** Decoded path segments after the section. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
}

export function parseHashRoute(hash: string): HashRoute {
  const [path = '', query = ''] = hash.replace(/^#\/?/, '').split('?', 2);
  const [section = '', ...parts] = path.split('/').map(decodeSegment);
  return { section, parts, query: new URLSearchParams(query) };
}

function decodeSegment(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    // Treat invalid percent-encoding as literal text.
    return part;
  }
}

/** Builds a hash link, encoding each segment. An empty last segment denotes a folder. */
export function buildLink(
  section: string,
  parts: readonly string[] = [],
  query: { readonly [name: string]: string } = {},
): string {
  const search = new URLSearchParams(query);
  return `#/${[section, ...parts].map(encodeURIComponent).join('/')}${search.size > 0 ? `?${search}` : ''}`;
}

export function useHashRoute(): HashRoute {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const onHashChange = (): void => setHash(location.hash);
    addEventListener('hashchange', onHashChange);
    return () => removeEventListener('hashchange', onHashChange);
  }, []);
  return parseHashRoute(hash);
}

export function navigate(link: string): void {
  location.hash = link;
}
