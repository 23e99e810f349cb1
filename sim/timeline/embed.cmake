# Writes the definition of embedded_files(). Usage: cmake -DOUTPUT=FILE "-DFILES=A;B" -P embed.cmake
cmake_minimum_required(VERSION 4.4)
set(rows "")
foreach(path IN LISTS FILES)
  get_filename_component(name ${path} NAME)
  file(READ ${path} text)
  string(APPEND rows "{\"${name}\", R\"embedded(${text})embedded\"},\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"sim/timeline/embedded.h\"
std::span<const rubus::sim::EmbeddedFile> rubus::sim::embedded_files() {
  static constexpr EmbeddedFile files[] = {\n${rows}};
  return files;
}
")
