/**
 * Resolves a namespace path against `base`, as a file path is resolved against a directory: `..` is the parent, and a
 * leading slash starts at the root namespace.
 *
 * @returns The path with a trailing slash, such as `team/web/`, or the empty string for the root namespace.
 */
export function resolveNamespacePath(base: string, path: string): string {
  const names: string[] = [];
  for (const name of (path.startsWith('/') ? path : `${base}/${path}`).split('/')) {
    if (name === '..') names.pop();
    else if (name !== '') names.push(name);
  }
  return names.map((name) => `${name}/`).join('');
}

/**
 * Parses a namespace option or variable into the form of {@link resolveNamespacePath}. `root` is the root namespace.
 */
export function parseNamespacePath(text: string | undefined): string {
  const names = (text ?? '').split('/').filter((name) => name !== '');
  const path = names.map((name) => `${name}/`).join('');
  return path === 'root/' ? '' : path;
}
