// The first page.

import { t } from '../lib/i18n.js';
import { heading, Page } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { tableDrop } from '../parts/drop-zone.js';

class Home extends Page {
  build() {
    this.append(heading(t('Clean a table')), tableDrop('table-file', (file) => go(to('batches', 'new', { file: file.id }))));
  }
}

customElements.define('ag-page-home', Home);
