/** Regular expressions for the part of a path after `sys/`. */
const nodePathPatterns = [
  'init',
  'seal',
  'unseal',
  'seal-status',
  'health',
  'metrics',
  'host-info',
  'break-glass',
  'regions/promote',
  'config/state/sanitized',
  'cluster/(?:join|leave)',
  'storage/raft/(?:join|compact)',
  '(?:loggers|monitor|rekey[\\w-]*|generate-root[\\w-]*)(?:/.*)?',
];
const nodePaths = new RegExp(`^/*sys/(?:${nodePathPatterns.join('|')})/?$`);

/** Reports whether an API path, without `/v1/`, changes or describes only the node that receives the request. */
export function isNodePath(path: string): boolean {
  return nodePaths.test(path);
}
