// In the console, a namespace is a path from the root without outer slashes, such as `shop/staging`. The root is ''.

export function normalizeNamespace(text: string): string {
  const path = text
    .split('/')
    .map((segment) => segment.trim())
    .filter((segment) => segment !== '')
    .join('/');
  return path === 'root' ? '' : path;
}

export function joinNamespace(parent: string, name: string): string {
  return normalizeNamespace(`${parent}/${name}`);
}

export function formatNamespace(namespace: string): string {
  return namespace === '' ? 'root' : namespace;
}

/** Reports whether `namespace` is `ancestor` or lies below it. */
export function isWithinNamespace(namespace: string, ancestor: string): boolean {
  return ancestor === '' || `${namespace}/`.startsWith(`${ancestor}/`);
}

/** Lists the namespaces above `namespace`, from `top` down. */
export function listAncestors(namespace: string, top: string): readonly string[] {
  const segments = namespace === '' ? [] : namespace.split('/');
  return segments.map((_, depth) => segments.slice(0, depth).join('/')).filter((path) => isWithinNamespace(path, top));
}
