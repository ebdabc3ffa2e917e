import { registerHooks, type ResolveFnOutput } from 'node:module';
import { extname } from 'node:path';

/**
 * Speeds up the resolution of imports between Lockstep's own modules in this thread. Node.js parses a package's
 * `exports` again for each of the server's 8,000 imports, which is half of the time to load it. Call this function
 * before importing the server with `import()`. Other modules, and all calls of `require`, resolve as usual.
 */
export function registerModuleResolver(): void {
  // The folder is `packages` in a checkout, and `node_modules/@lockstep` in a release, whose modules are JavaScript.
  const packagesUrl = new URL('../../', import.meta.url).href;
  const extension = extname(import.meta.url);
  const format = extension === '.ts' ? 'module-typescript' : 'module';
  const isOwnModule = (url: string): boolean =>
    url.startsWith(packagesUrl) && url.endsWith(extension) && !url.includes('node_modules/', packagesUrl.length);
  const resolved = new Map<string, ResolveFnOutput>();
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const { parentURL = '', conditions } = context;
      if (!isOwnModule(parentURL) || !conditions.includes('import')) return nextResolve(specifier, context);
      if (specifier.startsWith('.') && specifier.endsWith(extension))
        return { url: new URL(specifier, parentURL).href, format, shortCircuit: true };
      if (!specifier.startsWith('@lockstep/')) return nextResolve(specifier, context);
      const result = resolved.get(specifier) ?? { ...nextResolve(specifier, context), shortCircuit: true };
      resolved.set(specifier, result);
      return result;
    },
  });
}
