/** Returns whether every namespace has a mount of this type. Outside the root namespace, the types start with `ns_`. */
export function isBuiltInMountType(type: string): boolean {
  return /^(?:ns_)?(?:system|identity|cubbyhole|token|agent_registry)$/.test(type);
}
