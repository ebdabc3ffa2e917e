// All pods of a StatefulSet have the same attributes, so a certificate's names may have variables.
// Their syntax is that of cert-manager's CSI driver. They grant nothing: the PKI role decides which names a pod gets.
import type { FileSource, FileSpec } from '@lockstep/service/delivery/file-spec';

/**
 * Replaces `${POD_NAME}` and `${POD_NAMESPACE}` in the names of a file's certificates.
 *
 * @param volumeName - `NAMESPACE/POD/VOLUME`.
 * @throws If a name has another variable.
 */
export function expandPodVariables(file: FileSpec, volumeName: string): FileSpec {
  const [namespace = '', pod = ''] = volumeName.split('/');
  const expand = (text: string): string => {
    const name = text.replaceAll('${POD_NAME}', pod).replaceAll('${POD_NAMESPACE}', namespace);
    if (!name.includes('${')) return name;
    throw new Error(`${file.name}: "${text}" has an unknown variable; use \${POD_NAME} or \${POD_NAMESPACE}`);
  };
  const expandSource = (source: FileSource): FileSource => {
    if (source.kind !== 'certificate') return source;
    const { commonName, altNames, uriSans } = source;
    return { ...source, commonName: expand(commonName), altNames: altNames.map(expand), uriSans: uriSans.map(expand) };
  };
  return { ...file, sources: file.sources.map(expandSource) };
}
