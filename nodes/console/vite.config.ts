import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { defineConfig, type Plugin } from "vite";

/** The program embeds and serves the files compressed. */
const compress: Plugin = {
  name: "compress",
  writeBundle({ dir = "" }) {
    for (const file of readdirSync(dir).map((name) => join(dir, name))) {
      writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: 9 }));
      rmSync(file);
    }
  },
};

export default defineConfig({
  base: "/cockpit/",
  plugins: [compress],
  // The code is written against React's API and runs on Preact, which is a sixth of the size.
  resolve: {
    alias: [
      { find: /^react\/jsx-(dev-)?runtime$/, replacement: "preact/compat/jsx-runtime" },
      { find: /^react-dom\/client$/, replacement: "preact/compat/client" },
      { find: /^react(-dom)?$/, replacement: "preact/compat" },
    ],
  },
  build: {
    assetsDir: "",
    emptyOutDir: true,
    cssCodeSplit: false,
    license: { fileName: "licenses.txt" },
    reportCompressedSize: false,
    chunkSizeWarningLimit: 700,
    // The libraries are marked "use client", which only server rendering needs.
    rolldownOptions: { onLog: (level, log, show) => void (log.code === "MODULE_LEVEL_DIRECTIVE" || show(level, log)) },
  },
});
