import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { downloadFile } from './download.ts';
import { Dialog } from './forms.tsx';
import { useUnloadPrompt } from './use-unload-prompt.ts';
import { useNavigationGuard } from '../router.ts';

interface OnlyCopyProps {
  readonly title: string;
  readonly fileName: string;
  /** The content of the download. */
  readonly text: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** Dialog for something that cannot be shown again. Unless that has been downloaded, it asks before it closes. */
export function OnlyCopyDialog({ title, fileName, text, onClose, children }: OnlyCopyProps): JSX.Element {
  const [isDownloaded, setDownloaded] = useState(false);
  // A count, because each Escape closes the native dialog, and only a render opens it again.
  const [closeCount, setCloseCount] = useState(0);
  useUnloadPrompt(() => !isDownloaded);
  const ask = (): void => setCloseCount((count) => count + 1);
  const allowNavigation = useNavigationGuard(!isDownloaded, ask);
  const closeForGood = (): void => {
    // `onClose` may open another page.
    allowNavigation();
    onClose();
  };
  const close = isDownloaded ? closeForGood : ask;
  const download = (): void => {
    downloadFile(fileName, new Blob([text]));
    setDownloaded(true);
  };
  const isAsking = closeCount > 0 && !isDownloaded;
  return (
    <Dialog title={title} onClose={close} isResult>
      {children}
      <div class="buttons">
        <button type="button" onClick={close}>
          Done
        </button>
        <button type="button" class="quiet" onClick={download}>
          Download
        </button>
      </div>
      {isAsking ? (
        <div class="notice refused" role="alert">
          <strong>This is the only copy. Have you stored it?</strong>
          <p>
            <button type="button" class="danger" onClick={closeForGood}>
              Close for good
            </button>
          </p>
        </div>
      ) : null}
    </Dialog>
  );
}
