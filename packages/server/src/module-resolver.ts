import { registerHooks, type ResolveFnOutput } from 'node:module';

/**
 * Speeds up the resolution of imports between Lockstep's own modules in this thread. Node.js parses a package's
 * `exports` again for each of the server's 8,000 imports, which is half of the time to load it. Call this function
 * before importing the server with `import()`. Other modules, and all calls of `require`, resolve as usual.
 * The bundle omits this function.
 */
export function registerModuleResolver(): void {
  const packagesUrl = new URL('../../', import.meta.url).href;
  const isOwnModule = (url: string): boolean =>
    url.startsWith(packagesUrl) && url.endsWith('.ts') && !url.includes('node_modules/', packagesUrl.length);
  const resolved = new Map<string, ResolveFnOutput>();
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const { parentURL = '', conditions } = context;
      if (!isOwnModule(parentURL) || !conditions.includes('import')) return nextResolve(specifier, context);
      if (specifier.startsWith('.') && specifier.endsWith('.ts'))
        return { url: new URL(specifier, parentURL).href, format: 'module-typescript', shortCircuit: true };
      if (!specifier.startsWith('@lockstep/')) return nextResolve(specifier, context);
      const result = resolved.get(specifier) ?? { ...nextResolve(specifier, context), shortCircuit: true };
      resolved.set(specifier, result);
      return result;
    },
  });
}
