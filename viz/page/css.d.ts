/** The bundler collects imported style sheets into `main.css`. */
declare module '*.css';
